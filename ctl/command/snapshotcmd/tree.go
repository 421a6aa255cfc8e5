package snapshotcmd

import (
	"slices"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
)

func treeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "tree VM", Args: cli.Exactly(1), Short: "show which snapshot of a VM stems from which",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			all, err := c.Snapshots().List(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			all = slices.DeleteFunc(all, func(s v1.Snapshot) bool { return s.Backup })
			return cli.Show(cmd, all, func(row func(...any)) {
				row("NAME", "MADE", "CURRENT", "NOTES")
				printBranch(all, "", "", row)
			})
		}),
	}
}

// printBranch prints the descendants of a snapshot. Only a fork is indented, so that a long line stays narrow.
func printBranch(all []v1.Snapshot, parent, indent string, row func(...any)) {
	var children, rest []v1.Snapshot // rest shrinks, so that no answer can make a loop
	for _, s := range all {
		if s.StemsFrom == parent {
			children = append(children, s)
		} else {
			rest = append(rest, s)
		}
	}
	for i, s := range children {
		first, below := indent, indent
		switch {
		case len(children) == 1:
		case i < len(children)-1:
			first, below = indent+"|- ", indent+"|  "
		default:
			first, below = indent+"`- ", indent+"   "
		}
		current := ""
		if s.Parent {
			current = "yes"
		}
		row(first+s.Name, cli.LocalTime(s.Made), current, s.Notes)
		printBranch(rest, s.Name, below, row)
	}
}
