package clustercmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/command/recovercmd"
	"ringo/ctl/command/settingscmd"
)

func New() *cobra.Command {
	create := &cobra.Command{
		Use: "create [NAME]", Args: cli.Between(0, 1), Short: "create a cluster with this node as its only member; others join it with ringoctl node join",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			name := "ringo"
			if len(args) > 0 {
				name = args[0]
			}
			if err := c.Cluster().Create(cmd.Context(), name); err != nil {
				return err
			}
			return cli.Say(cmd, "%s: created; join the other nodes with: ringoctl --node OTHER node join ADDRESS", name)
		}),
	}
	remove := removeCommand()
	return cli.Complete(cli.Group("cluster", "manage the failover cluster", create, settingscmd.NewClusterExport(), settingscmd.NewClusterApply(),
		&cobra.Command{Use: "show", Args: cli.Exactly(0), Short: "show the nodes of the cluster, the VMs of all of them, and the links between them", RunE: cli.OnNode(showCluster)}, balanceCommand(), preferSiteCommand(), clusterSetCommand(), clusterShutdownCommand(), remove, updateCommand(), finalizeCommand(), checkCommand(), recovercmd.New(),
		&cobra.Command{
			Use: "quorum-disk LUN", Aliases: []string{"tiebreak"}, Args: cli.Exactly(1),
			Short: "give a cluster of two nodes a quorum disk, such as array/2, so that either node can be lost",
			Long: "Give a cluster of two nodes a quorum disk, such as array/2, so that either node can be lost.\n" +
				"Both must reach the LUN by this name. It holds zeros, and nobody else uses it; a megabyte is enough.",
			RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
				if err := c.Cluster().SetQuorumDisk(cmd.Context(), args[0]); err != nil {
					return err
				}
				return cli.Say(cmd, "each node goes on without the other from now on")
			}),
		}), cli.Names{"NODE": cli.Members})
}

func clusterShutdownCommand() *cobra.Command {
	within := 5 * time.Minute
	shutdown := cli.Irreversible("All VMs shut down and all nodes power off. This cannot be canceled.", &cobra.Command{
		Use: "shutdown", Args: cli.Exactly(0), Short: "shut all guests down in order and power all nodes off; what ran starts again with the nodes",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if within < time.Second {
				return fmt.Errorf("--within: found %v, expected a time such as 5m", within)
			}
			plan, err := c.Cluster().Shutdown(cmd.Context(), v1.Shutdown{Within: int(within / time.Second)})
			if err != nil {
				return err
			}
			return cli.Show(cmd, plan, func(row func(...any)) {
				row("shutting down", cli.Commas(plan.Nodes))
				row("off within", time.Duration(plan.Within)*time.Second)
				if len(plan.Unreached) > 0 {
					row("not reached", cli.Commas(plan.Unreached))
				}
			})
		}),
	})
	shutdown.Flags().DurationVar(&within, "within", within, "the time until the nodes are off; guests that take longer than their share are powered off")
	return shutdown
}
