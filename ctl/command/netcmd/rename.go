package netcmd

import (
	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/ctl/cli"
)

func renameCommand() *cobra.Command {
	return &cobra.Command{
		Use: "rename NAME NEW", Short: "rename a network on all nodes; its VMs follow, and keep their links", Args: cli.Exactly(2),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			done, err := c.Node().RenameNetwork(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			cli.Warn(cmd, done.Warnings)
			return cli.Say(cmd, "%s: renamed to %s", args[0], args[1])
		}),
	}
}
