package clustercmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/command/settingscmd"
)

// setFlags holds the flags of cluster set, other than the flags for servers.
type setFlags struct {
	failover    int
	balance, ha string
	length      string
	duration    time.Duration // length, as parsed by check
}

func clusterSetCommand() *cobra.Command {
	var s setFlags
	c := &cobra.Command{
		Use: "set [flags]", Args: cli.Exactly(0), Short: "set failover capacity, balancing, NTP, syslog, the UPS, the banner and the migrations' limit; suspend HA", RunE: cli.OnNode(s.run),
		Long: "Changes settings of the cluster. NTP, syslog and the UPS replace those of all nodes, also of those\n" +
			"that join later. An empty value removes the cluster's setting; ringoctl cluster export shows them.",
	}
	f := c.Flags()
	f.StringVar(&s.balance, "balance", "", "auto: the cluster migrates HA VMs for their rules and an even load; manual: only ringoctl cluster balance does")
	f.IntVar(&s.failover, "failover", 0, "1: refuse starts after which the loss of a node would leave HA VMs without capacity; 0: reserve none")
	f.StringVar(&s.ha, "ha", "", "off: HA VMs keep running without quorum, and do not fail over; on ends that")
	f.StringVar(&s.length, "for", "", "how long HA stays off, from 1m to 24h")
	settingscmd.AddServiceFlags(c)
	return c
}

func (s *setFlags) check(cmd *cobra.Command) error {
	s.duration, _ = cli.ParseLength("--for", s.length) // 0 is refused below
	switch given := cmd.Flags().Changed; {
	case s.balance != "" && s.balance != "auto" && s.balance != "manual":
		return fmt.Errorf("%w: give --balance auto or --balance manual", cli.ErrUsage)
	case s.failover < 0 || s.failover > 1:
		return fmt.Errorf("%w: give --failover 0 or --failover 1", cli.ErrUsage)
	case given("ha") && s.ha != "on" && s.ha != "off" || given("for") != (s.ha == "off"):
		return fmt.Errorf("%w: give --ha on, or --ha off with a time such as --for 30m", cli.ErrUsage)
	case given("for") && (s.duration < time.Minute || s.duration > 24*time.Hour):
		return fmt.Errorf("%w: --for: found %q, expected 1m to 24h", cli.ErrUsage, s.length)
	case !given("failover") && s.balance+s.ha == "" && !settingscmd.HasServiceFlags(cmd):
		return fmt.Errorf("%w: give --failover 0 or --failover 1, or --balance, --ha, --ntp, --syslog, --ups, --banner or --migration-rate", cli.ErrUsage)
	}
	return nil
}

func (s *setFlags) run(cmd *cobra.Command, c *client.Client, _ []string) error {
	err := s.check(cmd)
	for _, step := range []struct {
		wanted bool
		do     func(*cobra.Command, *client.Client) error
	}{
		{settingscmd.HasServiceFlags(cmd), settingscmd.SetSharedServices},
		{s.balance != "", s.setBalance},
		{cmd.Flags().Changed("failover"), s.setFailover},
		{s.ha != "", s.setHA},
	} {
		if err == nil && step.wanted {
			err = step.do(cmd, c)
		}
	}
	return err
}

func (s *setFlags) setBalance(cmd *cobra.Command, c *client.Client) error {
	if err := c.Cluster().SetBalancing(cmd.Context(), s.balance == "auto"); err != nil {
		return err
	}
	return cli.Say(cmd, "%s", balancing[s.balance == "auto"])
}

func (s *setFlags) setFailover(cmd *cobra.Command, c *client.Client) error {
	if err := c.Cluster().SetFailover(cmd.Context(), s.failover); err != nil {
		return err
	}
	x, err := c.Cluster().Get(cmd.Context())
	if err != nil {
		return err
	}
	return cli.Say(cmd, "%s", failoverCapacity(&x))
}

func (s *setFlags) setHA(cmd *cobra.Command, c *client.Client) error {
	if err := c.Cluster().SetHA(cmd.Context(), v1.SetHA{On: s.ha == "on", For: int(s.duration / time.Second)}); err != nil {
		return err
	}
	x, err := c.Cluster().Get(cmd.Context())
	if err != nil {
		return err
	}
	for _, m := range x.Members {
		if m.Problem != "" && !m.Witness {
			cli.Warn(cmd, []string{"node " + m.Name + " does not answer, and may not know of the change"})
		}
	}
	return cli.Say(cmd, "%s", describeHA(x.Suspension))
}

func describeHA(s *v1.HASuspension) string {
	if s == nil {
		return "HA is on"
	}
	until := s.Until.Local().Format(time.DateTime)
	if len(s.Awaited) > 0 {
		return fmt.Sprintf("HA is on, except for the VMs of %s: until their nodes answer, or until %s", cli.OneLine(cli.Commas(s.Awaited)), until)
	}
	return "HA is suspended until " + until + ": its VMs run without quorum, and do not fail over"
}
