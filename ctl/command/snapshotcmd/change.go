package snapshotcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
)

func renameCommand() *cobra.Command {
	return &cobra.Command{
		Use: "rename VM NAME NEW", Args: cli.Exactly(3), Short: "rename a snapshot",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if args[2] == "" {
				return fmt.Errorf("%w: the new name is empty", cli.ErrUsage)
			}
			if err := change(cmd, c, args, v1.SnapshotChange{Name: args[2]}); err != nil {
				return err
			}
			return cli.Say(cmd, "%s: snapshot %s is now %s", args[0], args[1], args[2])
		}),
	}
}

func setCommand() *cobra.Command {
	c := &cobra.Command{Use: "set VM NAME --notes TEXT", Args: cli.Exactly(2), Short: "replace the notes of a snapshot"}
	notes := c.Flags().String("notes", "", "a description; an empty one removes it")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if !cmd.Flags().Changed("notes") {
			return fmt.Errorf("%w: nothing is to be changed; give --notes", cli.ErrUsage)
		}
		if err := change(cmd, c, args, v1.SnapshotChange{Notes: notes}); err != nil {
			return err
		}
		return cli.Say(cmd, "%s: snapshot %s was changed", args[0], args[1])
	})
	return c
}

func change(cmd *cobra.Command, c *client.Client, args []string, x v1.SnapshotChange) error {
	applied, err := c.Snapshots().Change(cmd.Context(), args[0], args[1], x)
	cli.Warn(cmd, applied.Warnings)
	return cli.Explain(cli.NeedsUpdate(err), func(p v1.Problem) string {
		return map[string]string{"name": "NEW", "notes": "--notes"}[p.Field]
	})
}
