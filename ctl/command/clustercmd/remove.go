package clustercmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func removeCommand() *cobra.Command {
	var force bool
	remove := cli.Irreversible("The node $1 is removed from the cluster.", &cobra.Command{
		Use: "remove NODE", Args: cli.Exactly(1), Short: "remove a dead node; a live one leaves by ringoctl node leave",
	})
	remove.Flags().BoolVar(&force, "force", false, "also give up its VMs with shared disks, and the volumes whose only copy it has")
	var lost v1.Removal
	confirm := remove.PreRunE
	remove.PreRunE = func(cmd *cobra.Command, args []string) error {
		// The removal itself reports an error. A node of an earlier release cannot name the losses.
		if c, err := cli.Connect(cmd); err == nil {
			lost, _ = c.Cluster().Removal(cmd.Context(), args[0])
			c.Close()
		}
		cli.Warn(cmd, losses(args[0], lost))
		return confirm(cmd, args)
	}
	remove.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		request := c.Cluster().Remove
		if force && lost.NeedsForce {
			request = c.Cluster().ForceRemove
		}
		if err := request(cmd.Context(), args[0]); err != nil {
			return err
		}
		return cli.Say(cmd, "%s: is no member any more", args[0])
	})
	return remove
}

// losses returns a line for each kind of object that the cluster loses with a node.
func losses(node string, lost v1.Removal) (lines []string) {
	add := func(what string, names []string) {
		if len(names) > 0 {
			lines = append(lines, fmt.Sprintf("with %s the cluster loses %s: %s", node, what, strings.Join(names, ", ")))
		}
	}
	add("these VMs, which ringoctl vm recover can move to another node", lost.Recoverable)
	add("these VMs", lost.VMs)
	add("these templates", lost.Templates)
	add("the only current copy of these volumes", lost.Volumes)
	return lines
}
