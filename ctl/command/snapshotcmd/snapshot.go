package snapshotcmd

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// New are the commands about snapshots.
func New() *cobra.Command {
	table := &cli.Table[v1.Snapshot]{
		Head: []any{"NAME", "MADE", "VM WAS", "TAKES", "NOTES"},
		Fetch: func(cmd *cobra.Command, args []string) (all []v1.Snapshot, err error) {
			err = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
				all, err = c.Snapshots().List(cmd.Context(), args[0])
				return err
			})(cmd, args)
			return all, err
		},
		Row: func(s *v1.Snapshot) []any {
			was := "off"
			if s.Memory {
				was = "on"
			}
			return []any{s.Name, cli.LocalTime(s.Made), was, cli.Size(s.Takes), s.Notes}
		},
		Notes: func(cmd *cobra.Command, s *v1.Snapshot) {
			if s.Problem != "" {
				cli.Note(cmd, "warning")("snapshot %s cannot be used: %s", s.Name, s.Problem)
			}
		},
	}
	list, show := table.List("list VM", "list the snapshots of a VM, the oldest first"), table.Show("show VM NAME", "show one snapshot")

	var n v1.NewSnapshot
	create := &cobra.Command{Use: "create VM NAME", Args: cli.Exactly(2),
		Short: "take a snapshot of a VM's definition and disks, and of its memory if it runs",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			n.Name = args[1]
			if err := cli.Await(cmd, c)(c.Snapshots().Take(cmd.Context(), args[0], n)); err != nil {
				return err
			}
			return cli.Say(cmd, "%s: snapshot %s was made", args[0], args[1])
		})}
	create.Flags().StringVar(&n.Notes, "notes", "", "a description")
	create.Flags().BoolVar(&n.DisksOnly, "disks-only", false, "leave out the memory of a VM that is on")
	revert := cli.Irreversible("$1 is reverted to $2. Its current state is lost for good.", &cobra.Command{Use: "revert VM NAME", Args: cli.Exactly(2),
		Short: "revert a VM to a snapshot; its current state is lost",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := cli.Await(cmd, c)(c.Snapshots().Revert(cmd.Context(), args[0], args[1])); err != nil {
				return err
			}
			err := cli.Say(cmd, "%s: reverted to %s", args[0], args[1])
			all, _ := c.Snapshots().List(cmd.Context(), args[0]) // the revert is done in any case
			v, _ := c.VMs().Get(cmd.Context(), args[0])
			if !v.Definition.Agent && slices.ContainsFunc(all, func(s v1.Snapshot) bool { return s.Name == args[1] && s.Memory }) {
				fmt.Fprintf(cmd.ErrOrStderr(), "%s: %s\n", args[0], v1.ClockAfterRevert)
			}
			return err
		})})
	remove := cli.Irreversible("The snapshot $2 of $1 is deleted for good.", &cobra.Command{Use: "delete VM NAME", Args: cli.Exactly(2), Short: "delete a snapshot; the VM stays as it is",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return c.Snapshots().Delete(cmd.Context(), args[0], args[1])
		})})
	adopt := &cobra.Command{Use: "adopt VM", Args: cli.Exactly(1), Short: "adopt the snapshots of deleted VMs of the same name",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return c.Snapshots().Adopt(cmd.Context(), args[0])
		})}
	return cli.Complete(cli.Group("snapshot", "take snapshots of VMs, and revert to them", list, show, create, revert, remove, adopt), cli.Names{"NAME": table.Names, "create NAME": cli.Fixed()})
}
