package backupcmd

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/control/backup"
	"ringo/ctl/cli"
	"ringo/ctl/transfer"
)

func backupSetCommand() *cobra.Command {
	var notes string
	report := func(cmd *cobra.Command, id string, err error) error {
		if err != nil {
			return err
		}
		return cli.Say(cmd, "%s: changed", cli.OneLine(id))
	}
	c := &cobra.Command{Use: "set [FOLDER|URL] ID --notes TEXT", Args: cli.Between(1, 2), Short: "change or clear the notes of a backup"}
	c.Flags().StringVar(&notes, "notes", "", "the new notes; '' clears them")
	inFolder := inBackups(c, func() (backup.Access, error) { return backup.Remove, nil }, func(cmd *cobra.Command, l transfer.Location, ids []string) error {
		return report(cmd, ids[0], l.SetNotes(cmd.Context(), ids[0], notes))
	}).RunE
	byNode := onTarget(c, func(cmd *cobra.Command, c *client.Client, target string, ids []string) error {
		_, err := c.Backups().SetNotes(cmd.Context(), target, ids[0], notes)
		return report(cmd, ids[0], err)
	}).RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed("notes") {
			return fmt.Errorf("%w: no flag says what to change; give --notes", cli.ErrUsage)
		}
		if err := cmp.Or(checkNotesFlag(notes), checkBackupID(args[len(args)-1])); err != nil {
			return err
		}
		if len(args) == 2 && cmd.Flags().Changed("target") {
			return fmt.Errorf("%w: give either --target or a folder", cli.ErrUsage)
		}
		if len(args) == 2 {
			return inFolder(cmd, args)
		}
		if err := checkTargetFlags(cmd, "notes"); err != nil {
			return err
		}
		return byNode(cmd, args)
	}
	return c
}

func checkNotesFlag(notes string) error {
	if err := bundle.CheckBackupNotes(notes); err != nil {
		return fmt.Errorf("%w: --notes: %w", cli.ErrUsage, err)
	}
	return nil
}
