package snapshotcmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// New are the commands about snapshots.
func New() *cobra.Command {
	list := &cobra.Command{Use: "list VM", Short: "list the snapshots of a VM, the oldest first", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			all, err := c.Snapshots().List(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			for _, s := range all {
				if s.Problem != "" {
					defer cli.Note(cmd, "warning")("snapshot %s cannot be used: %s", s.Name, s.Problem)
				}
			}
			return cli.Show(cmd, all, func(row func(...any)) {
				row("NAME", "MADE", "VM WAS", "TAKES", "NOTES")
				for _, s := range all {
					was := "off"
					if s.Memory {
						was = "on"
					}
					row(s.Name, s.Made.Local().Format(time.DateTime), was, cli.Size(s.Takes), s.Notes)
				}
			})
		})}
	var n v1.NewSnapshot
	create := &cobra.Command{Use: "create VM NAME", Args: cli.Exactly(2),
		Short: "take a snapshot of a VM's definition and disks, and of its memory if it runs",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			n.Name = args[1]
			task, err := c.Snapshots().Take(cmd.Context(), args[0], n)
			if err != nil {
				return err
			}
			if err := cli.Follow(cmd, c, &task); err != nil {
				return err
			}
			return cli.Say(cmd, "%s: snapshot %s was made", args[0], args[1])
		})}
	create.Flags().StringVar(&n.Notes, "notes", "", "a description")
	create.Flags().BoolVar(&n.DisksOnly, "disks-only", false, "leave out the memory of a VM that is on")
	revert := &cobra.Command{Use: "revert VM NAME", Args: cli.Exactly(2),
		Short: "revert a VM to a snapshot; its current state is lost",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			task, err := c.Snapshots().Revert(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			if err := cli.Follow(cmd, c, &task); err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: reverted to %s\n", args[0], args[1])
			all, _ := c.Snapshots().List(cmd.Context(), args[0]) // the revert is done in any case
			v, _ := c.VMs().Get(cmd.Context(), args[0])
			if !v.Definition.Agent && slices.ContainsFunc(all, func(s v1.Snapshot) bool { return s.Name == args[1] && s.Memory }) {
				fmt.Fprintf(cmd.ErrOrStderr(), "%s: %s\n", args[0], v1.ClockAfterRevert)
			}
			return err
		})}
	remove := &cobra.Command{Use: "delete VM NAME", Args: cli.Exactly(2), Short: "delete a snapshot; the VM stays as it is",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return c.Snapshots().Delete(cmd.Context(), args[0], args[1])
		})}
	adopt := &cobra.Command{Use: "adopt VM", Args: cli.Exactly(1), Short: "adopt the snapshots of deleted VMs of the same name",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return c.Snapshots().Adopt(cmd.Context(), args[0])
		})}
	names := cli.FromNode(func(ctx context.Context, c *client.Client, args []string) (names []string, err error) {
		all, err := c.Snapshots().List(ctx, args[0])
		for _, s := range all {
			names = append(names, s.Name)
		}
		return names, err
	})
	return cli.Complete(cli.Group("snapshot", "take snapshots of VMs, and revert to them", list, create, revert, remove, adopt), cli.Names{"NAME": names, "create NAME": cli.Fixed()})
}
