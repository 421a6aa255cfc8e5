package vmcmd

import (
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// backupCommands returns the backup commands that the owner of a VM may use.
func backupCommands() []*cobra.Command {
	list := &cobra.Command{
		Use: "backups NAME", Short: "list a VM's backups on all targets, the newest first", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			all, err := c.VMs().Backups(cmd.Context(), args[0])
			if err != nil {
				return cli.NeedsUpdate(err)
			}
			return cli.Show(cmd, all, func(row func(...any)) {
				row("BACKUP", "MADE", "TARGET", "DAMAGE", "NOTES")
				for _, b := range all {
					row(b.ID, b.Made.Local().Format(time.DateTime), b.Target, b.Damage, b.Notes)
				}
			})
		}),
	}
	var r v1.RestoreInPlace
	restore := cli.Irreversible("The VM $1 is replaced by its backup, and its disks go to the trash.", &cobra.Command{
		Use: "restore NAME", Short: "replace a stopped VM by one of its backups", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := cli.FollowStarted(cmd, c)(c.VMs().RestoreInPlace(cmd.Context(), args[0], r)); err != nil {
				return cli.NeedsUpdate(err)
			}
			return cli.Say(cmd, "%s: restored", args[0])
		}),
	})
	restore.Flags().StringVar(&r.Backup, "backup", "", "as ringoctl vm backups lists it (default: the newest)")
	return []*cobra.Command{list, restore}
}
