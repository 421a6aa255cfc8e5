package nodecmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func powerOnCommand() *cobra.Command {
	within := 10 * time.Minute
	c := &cobra.Command{
		Use: "poweron NODE", Short: "power a node of the cluster on by Wake-on-LAN, and wait until it answers", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if within < 10*time.Second || within > time.Hour {
				return fmt.Errorf("%w: --within: found %v, expected 10s to 1h", cli.ErrUsage, within)
			}
			return cli.FollowStarted(cmd, c)(c.Cluster().PowerOn(cmd.Context(), args[0], v1.PowerOn{Within: int(within / time.Second)}))
		}),
	}
	c.Flags().DurationVar(&within, "within", within, "how long the node may take to boot")
	return cli.Complete(c, cli.Names{"NODE": cli.Members})
}
