package netcmd

import (
	"errors"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func pingCommand() *cobra.Command {
	var p v1.Ping
	c := &cobra.Command{
		Use: "ping NAME HOST", Args: cli.Exactly(2), Short: "test the path from the node to a host on a network",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			p.Host = args[1]
			x, err := c.Node().Ping(cmd.Context(), args[0], p)
			if err == nil {
				err = cli.Show(cmd, x, func(row func(...any)) { cli.FactRows(row).Ping(&x) })
			}
			if err == nil && x.Outcome != v1.PingOK {
				err = errors.New("the test has failed: " + cli.OneLine(x.Outcome))
			}
			return cli.Explain(err, pingFlag)
		}),
	}
	c.Flags().IntVar(&p.Size, "size", 0, "bytes of the whole IP packet, such as the MTU; it is never fragmented (default 64)")
	c.Flags().IntVar(&p.Count, "count", 0, "echo requests or connections, up to 20 (default 3)")
	c.Flags().IntVar(&p.Port, "port", 0, "connect to this TCP port instead")
	return c
}

// pingFlag names the argument or flag that a problem is about.
func pingFlag(p v1.Problem) string {
	if p.Field == "host" {
		return "HOST"
	}
	return "--" + p.Field
}
