package clustercmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/ctl/cli"
	"ringo/ctl/command/imagecmd"
)

func updateCommand() *cobra.Command {
	live := false
	c := &cobra.Command{
		Use: "update FILE", Args: cli.Exactly(1), Short: "rolling update: install an image of Ringo on one node after the other, each drained first",
		Long: "Install an image of Ringo on all nodes, one at a time. Each migrates its HA VMs to others and\n" +
			"restarts, and must run well for a minute before the next one follows.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			image, signature, err := imagecmd.Read(cmd, args[0])
			if err != nil {
				return err
			}
			update := c.WithSignature(signature).UpdateCluster
			if live {
				update = c.WithSignature(signature).UpdateClusterLive
			}
			return imagecmd.Advise(update(cmd.Context(), image, func(format string, a ...any) {
				fmt.Fprintln(cmd.OutOrStdout(), cli.OneLine(fmt.Sprintf(format, a...)))
			}))
		}),
	}
	c.Flags().BoolVar(&live, "live", false, "restart each node under its running VMs; only a node that cannot is drained")
	return imagecmd.AddFlags(c)
}
