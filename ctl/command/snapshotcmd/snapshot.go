package snapshotcmd

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/internal/plural"
)

// New returns ringoctl snapshot.
func New() *cobra.Command {
	table := &cli.Table[v1.Snapshot]{
		Head: []any{"NAME", "MADE", "VM WAS", "TAKES", "NOTES", "EXPIRES"},
		Fetch: func(cmd *cobra.Command, args []string) (all []v1.Snapshot, err error) {
			err = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
				all, err = c.Snapshots().List(cmd.Context(), args[0])
				return err
			})(cmd, args)
			return all, err
		},
		Row: func(s *v1.Snapshot) []any {
			was := "off"
			if s.Memory || s.WasOn {
				was = "on"
			}
			return []any{s.Name, cli.LocalTime(s.Made), was, cli.Size(s.Takes), s.Notes, expiry(s)}
		},
		Notes: func(cmd *cobra.Command, s *v1.Snapshot) {
			if s.Problem != "" {
				cli.Note(cmd, "warning")("snapshot %s cannot be used: %s", s.Name, s.Problem)
			}
			if s.LeftOut != "" {
				cli.Note(cmd, s.Name)("leaves out %s", s.LeftOut)
			}
		},
	}
	list, show := table.List("list [VM]", "list the snapshots of a VM, or of the whole cluster, the oldest first"), table.Show("show VM NAME", "show one snapshot")
	listOne := list.RunE
	list.Args, list.RunE = cli.Between(0, 1), func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cli.OnNode(listAll)(cmd, args)
		}
		return listOne(cmd, args)
	}

	var n v1.NewSnapshot
	var keep string
	create := &cobra.Command{Use: "create VM NAME", Args: cli.Exactly(2),
		Short: "take a snapshot of a VM's definition and disks, and of its memory if it runs",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			n.Name = args[1]
			if cmd.Flags().Changed("keep") {
				d, err := cli.ParseLength("--keep", keep)
				if err != nil {
					return err
				}
				n.Keep = d.Seconds()
			}
			if err := awaitNoting(cmd, c, args[0])(c.Snapshots().Take(cmd.Context(), args[0], n)); err != nil {
				return err
			}
			return cli.Say(cmd, "%s: snapshot %s was made", args[0], args[1])
		})}
	create.Flags().StringVar(&n.Notes, "notes", "", "a description")
	create.Flags().StringVar(&keep, "keep", "", "delete it after this time, such as 12h or 7d (default: never)")
	create.Flags().BoolVar(&n.DisksOnly, "disks-only", false, "leave out the memory of a VM that is on")
	revert := cli.Irreversible("$1 is reverted to $2. Its current state is lost for good.", &cobra.Command{Use: "revert VM NAME", Args: cli.Exactly(2),
		Short: "revert a VM to a snapshot; its current state is lost",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := awaitNoting(cmd, c, args[0])(c.Snapshots().Revert(cmd.Context(), args[0], args[1])); err != nil {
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
		RunE: cli.OnNode(adoptOrphans)}
	group := cli.Group("snapshot", "take snapshots of VMs, and revert to them",
		list, treeCommand(), show, create, renameCommand(), setCommand(), revert, remove, adopt)
	return cli.Complete(group, cli.Names{"NAME": table.Names, "create NAME": cli.Fixed(), "NEW": cli.Fixed()})
}

// awaitNoting is like cli.Await, but also prints each line of the task's result
// as a note about vm.
func awaitNoting(cmd *cobra.Command, c *client.Client, vm string) func(v1.Task, error) error {
	return func(task v1.Task, err error) error {
		if err := cli.Await(cmd, c)(task, err); err != nil {
			return err
		}
		task, _ = c.Tasks().Get(cmd.Context(), task.ID) // the task has succeeded, even if this request fails
		for line := range strings.Lines(task.Result) {
			cli.Note(cmd, vm)("%s", strings.TrimSpace(line))
		}
		return nil
	}
}

func expiry(s *v1.Snapshot) any {
	if s.Expires.IsZero() {
		return ""
	}
	return cli.LocalTime(s.Expires)
}

// listAll lists the snapshots of the whole cluster, or of one node with --on.
func listAll(cmd *cobra.Command, c *client.Client, _ []string) error {
	all, err := c.Snapshots().ListAll(cmd.Context(), cli.From(cmd).Via == "")
	if err != nil {
		return err
	}
	return cli.Show(cmd, all, func(row func(...any)) {
		row("VM", "NAME", "AGE", "TAKES", "DISK DATA", "EXPIRES", "NODE", "NOTES")
		for _, s := range all {
			row(s.VM, s.Name, age(time.Since(s.Made)), cli.Size(s.Takes), cli.Size(s.DiskData), expiry(&s), s.Node, s.Notes)
		}
	})
}

// age formats a duration in a single unit: days, hours or minutes.
func age(d time.Duration) string {
	switch {
	case d >= 48*time.Hour:
		return fmt.Sprintf("%dd", int(d.Hours())/24)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%dh", int(d.Hours()))
	}
	return fmt.Sprintf("%dm", max(int(d.Minutes()), 0))
}

// adoptOrphans gives a VM the snapshots of deleted namesakes, and says how many that were.
func adoptOrphans(cmd *cobra.Command, c *client.Client, args []string) error {
	ctx, vm := cmd.Context(), args[0]
	before, err := c.Snapshots().List(ctx, vm)
	if err != nil {
		return err
	}
	if err := c.Snapshots().Adopt(ctx, vm); err != nil {
		return err
	}
	after, err := c.Snapshots().List(ctx, vm)
	if err != nil {
		return err
	}
	if len(after) <= len(before) {
		return cli.Say(cmd, "%s: no deleted VM of this name has left snapshots", vm)
	}
	return cli.Say(cmd, "%s: has adopted %s", vm, plural.Of(len(after)-len(before), "snapshot"))
}
