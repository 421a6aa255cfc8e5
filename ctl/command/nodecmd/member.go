package nodecmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/command/clustercmd"
)

// memberCommands join a node to a cluster, control its maintenance mode, and remove it.
func memberCommands() []*cobra.Command {
	var d v1.Drain
	drain := &cobra.Command{
		Use: "drain", Args: noNodeName, Short: "enter maintenance mode: migrate the node's running VMs away, and place none on it until node resume",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if err := cli.FollowStarted(cmd, c)(c.Cluster().Drain(cmd.Context(), d)); err != nil {
				return err
			}
			said := "the node is in maintenance mode until: ringoctl node resume [--failback]"
			if d.Check {
				said = "the precheck has passed"
			}
			return cli.Say(cmd, "%s", said)
		}),
	}
	var l v1.LeaveCluster
	leave := cli.Irreversible("The node leaves its cluster.", &cobra.Command{
		Use: "leave", Args: noNodeName, Short: "leave the cluster; the node must have no HA VMs",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if err := c.Cluster().Leave(cmd.Context(), l); err != nil {
				return err
			}
			return cli.Say(cmd, "the node is in no cluster any more")
		}),
	})
	leave.Flags().BoolVar(&l.Force, "force", false, "leave even if the cluster does not answer")
	drain.Flags().BoolVar(&d.Check, "check", false, "only run the precheck of each migration")
	drain.Flags().BoolVar(&d.Force, "force", false, "let --check pass although a disk of the node has the only current copy of a volume")
	drain.Flags().BoolVar(&d.HAOnly, "ha-only", false, "leave the VMs without HA on the node")
	drain.Flags().BoolVar(&d.Stopped, "stopped", false, "also migrate the VMs that are off")
	var failback bool
	resume := &cobra.Command{
		Use: "resume", Args: noNodeName, Short: "leave maintenance mode",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) (err error) {
			if failback {
				err = cli.NeedsUpdate(cli.FollowStarted(cmd, c)(c.Cluster().Failback(cmd.Context())))
			} else {
				err = c.Cluster().Resume(cmd.Context())
			}
			if err != nil {
				return err
			}
			return cli.Say(cmd, "the node takes HA VMs again")
		}),
	}
	resume.Flags().BoolVar(&failback, "failback", false, "migrate the VMs of the last drain or restart back")
	return []*cobra.Command{
		drain, resume,
		{
			Use: "join MEMBER", Args: cli.Exactly(1), Short: "join the node to another node's cluster",
			Long: "Join the node to another node's cluster. MEMBER is any node of the cluster: a name of\n" +
				"ringoctl context list, or an address at which this node reaches it.",
			RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
				if err := c.Cluster().Join(cmd.Context(), cli.AddressOf(cmd, args[0])); err != nil {
					return err
				}
				x, err := c.Cluster().Get(cmd.Context())
				if err != nil {
					return err
				}
				out := cmd.OutOrStdout()
				fmt.Fprintf(out, "%s: has joined the cluster %s\n", x.Self, x.Name)
				clustercmd.WriteArrival(out, &x)
				if len(x.Members) == 2 {
					fmt.Fprintln(out, "With two nodes only one of them votes: if that one is lost, quorum is lost and the HA VMs on the other one are paused too.", clustercmd.ThirdVote)
				}
				return nil
			}),
		},
		leave,
	}
}
