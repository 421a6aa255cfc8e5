package clustercmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/boot/driverpack"
	"ringo/ctl/cli"
	"ringo/ctl/command/recovercmd"
	"ringo/ctl/command/settingscmd"
	"ringo/internal/limits"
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
	update := &cobra.Command{
		Use: "update FILE", Args: cli.Exactly(1), Short: "rolling update: install an image of Ringo on one node after the other, each drained first",
		Long: "Install an image of Ringo on all nodes, one at a time. Each migrates its HA VMs to others and\n" +
			"restarts, and must run well for a minute before the next one follows.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			image, err := cli.ReadFile(cmd.Context(), args[0], limits.ImageFile)
			if err != nil {
				return err
			}
			pack, err := ReadDrivers(cmd)
			if err != nil {
				return err
			}
			return AdviseOnImage(c.UpdateCluster(cmd.Context(), append(image, pack...), func(format string, a ...any) {
				fmt.Fprintln(cmd.OutOrStdout(), cli.OneLine(fmt.Sprintf(format, a...)))
			}))
		}),
	}
	return cli.Complete(cli.Group("cluster", "manage the failover cluster", create, settingscmd.NewClusterExport(), settingscmd.NewClusterApply(),
		&cobra.Command{Use: "show", Args: cli.Exactly(0), Short: "show the nodes of the cluster, the VMs of all of them, and the links between them", RunE: cli.OnNode(showCluster)}, balanceCommand(), preferSiteCommand(), clusterSetCommand(), clusterShutdownCommand(), remove, AddDriversFlag(update), finalizeCommand(), checkCommand(), recovercmd.New(),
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

// AddDriversFlag gives an update command the flag for a driver pack.
func AddDriversFlag(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().String("drivers", "", "the driver pack to install with the image, such as ringo.drivers")
	return cmd
}

// ReadDrivers reads and verifies the driver pack that --drivers names. It
// returns nil without that flag.
func ReadDrivers(cmd *cobra.Command) ([]byte, error) {
	name, err := cmd.Flags().GetString("drivers")
	if name == "" {
		return nil, err
	}
	pack, err := cli.ReadFile(cmd.Context(), name, limits.ImageFile)
	if err != nil {
		return nil, err
	}
	if err := driverpack.Verify(pack); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return pack, nil
}

// AdviseOnImage adds advice to the error for an image that does not fit into a
// boot slot. Nodes of earlier releases have small slots, and give no advice
// themselves.
func AdviseOnImage(err error) error {
	if err == nil || !errcode.LacksImageAdvice(err.Error()) {
		return err
	}
	return fmt.Errorf("%w; send the smaller build/ringo-release (make release), or the file ringo of a package", err)
}
