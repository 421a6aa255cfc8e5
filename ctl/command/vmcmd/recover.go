package vmcmd

import (
	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func recoverCommand() *cobra.Command {
	var to string
	var force, noStart bool
	cmd := &cobra.Command{
		Use: "recover NAME", Args: cli.Exactly(1),
		Short: "start the VM of a lost node on another node; it has no HA, and its disks are shared",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if to != "" {
				c = c.On(to)
			}
			task, err := c.VMs().Recover(cmd.Context(), args[0], v1.Recover{Start: !noStart, Force: force})
			if err != nil {
				return cli.NeedsUpdate(err)
			}
			return cli.FollowResult(cmd, c, &task)
		}),
	}
	cmd.Flags().StringVar(&to, "to", "", "the `node` that gets the VM; by default the one that answers")
	cmd.Flags().BoolVar(&noStart, "no-start", false, "leave the VM off")
	cmd.Flags().BoolVar(&force, "force", false, "you have made sure that its node is off; needed if that node cannot be locked out of the VM's disks")
	return cmd
}
