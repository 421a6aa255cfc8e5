package clustercmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// failoverCapacity says whether a cluster has the room that it should keep.
func failoverCapacity(x *v1.Cluster) string {
	switch {
	case x.Failover == 0:
		return "the cluster reserves no failover capacity"
	case x.Shortfall != "":
		return "the cluster lacks failover capacity: " + cli.OneLine(x.Shortfall)
	}
	return "the cluster reserves failover capacity for one node"
}

var balancing = map[bool]string{true: "the cluster balances its HA VMs automatically", false: "the cluster migrates VMs only on request"}

func preferSiteCommand() *cobra.Command {
	var none bool
	c := &cobra.Command{
		Use: "prefer-site [NAME]", Args: cli.Between(0, 1), Short: "set the site that keeps quorum when the link between the sites is cut",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			site := strings.Join(args, "")
			if none == (site != "") {
				return fmt.Errorf("%w: give either the name of a site or --none", cli.ErrUsage)
			}
			if err := c.Cluster().PreferSite(cmd.Context(), site); err != nil {
				return err
			}
			return cli.Say(cmd, "the preferred site is %s", cli.OneLine(cmp.Or(site, "the one with the most nodes")))
		}),
	}
	c.Flags().BoolVar(&none, "none", false, "prefer the site with the most nodes")
	return c
}

// balanceCommand evens out the load of a cluster's nodes.
func balanceCommand() *cobra.Command {
	apply := false
	balance := &cobra.Command{
		Use: "balance", Args: cli.Exactly(0), Short: "propose live migrations that balance the load; --apply runs them",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			b, err := c.Cluster().ProposeBalance(cmd.Context())
			if err != nil {
				return err
			}
			if cli.Structured(cmd) {
				err = cli.Show(cmd, b, nil)
			} else {
				err = WriteBalance(cmd, &b)
			}
			if err != nil || len(b.Moves) == 0 || !apply {
				return err
			}
			if err := cli.Await(cmd, c)(c.Cluster().Balance(cmd.Context(), b.Version)); err != nil || cli.Structured(cmd) {
				return err
			}
			return cli.Say(cmd, "\nAll of them were migrated.")
		}),
	}
	balance.Flags().BoolVar(&apply, "apply", false, "run the migrations, one after the other")
	return balance
}

// WriteBalance prints a proposal for people.
func WriteBalance(cmd *cobra.Command, b *v1.Balance) error {
	out := cmd.OutOrStdout()
	if len(b.Moves) == 0 {
		fmt.Fprintf(out, "No migration helps: %s\n\n", cli.OneLine(b.Why))
	} else {
		err := cli.WriteTable(out, func(row func(...any)) {
			row("VM", "FROM", "TO")
			for _, m := range b.Moves {
				row(m.VM, m.From, m.To)
			}
		})
		if err != nil {
			return err
		}
		fmt.Fprintln(out)
	}
	return cli.WriteTable(out, func(row func(...any)) {
		row("NODE", "MEMORY", "AFTER", "CPU", "AFTER")
		for _, n := range b.Nodes {
			memory := func(used uint64) string { return partOf(float64(used), float64(n.Memory)) }
			cpu := func(used float64) string { return partOf(used, float64(100*n.CPUs)) }
			row(n.Name, memory(n.MemoryBefore+n.WantedBefore), memory(n.MemoryAfter+n.WantedAfter), cpu(n.CPUBefore), cpu(n.CPUAfter))
		}
	})
}

func partOf(part, whole float64) string { return fmt.Sprintf("%.0f%%", 100*part/max(whole, 1)) }
