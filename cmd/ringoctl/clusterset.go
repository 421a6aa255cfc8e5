package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
)

func (r *remote) clusterSetCommand() *cobra.Command {
	var failover int
	var balance string
	c := &cobra.Command{
		Use: "set [--failover NODES] [--balance auto|manual]", Args: exactly(0), Short: "reserve capacity for the failure of a node; balance automatically",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			ctx, out, reserve := cmd.Context(), cmd.OutOrStdout(), cmd.Flags().Changed("failover")
			switch {
			case balance != "" && balance != "auto" && balance != "manual":
				return fmt.Errorf("%w: give --balance auto or --balance manual", errUsage)
			case !reserve && balance == "":
				return fmt.Errorf("%w: give --failover 0 or --failover 1, or --balance", errUsage)
			case failover < 0 || failover > 1:
				return fmt.Errorf("%w: give --failover 0 or --failover 1", errUsage)
			}
			if balance != "" {
				if err := c.Cluster().SetBalancing(ctx, balance == "auto"); err != nil {
					return err
				}
				if _, err := fmt.Fprintln(out, balancing[balance == "auto"]); err != nil || !reserve {
					return err
				}
			}
			if err := c.Cluster().SetFailover(ctx, failover); err != nil {
				return err
			}
			x, err := c.Cluster().Get(ctx)
			if err == nil {
				_, err = fmt.Fprintln(out, failoverCapacity(&x))
			}
			return err
		}),
	}
	c.Flags().StringVar(&balance, "balance", "", "auto: the cluster migrates HA VMs for their rules and an even load; manual: only ringoctl cluster balance does")
	c.Flags().IntVar(&failover, "failover", 0, "1: refuse starts after which the loss of a node would leave HA VMs without capacity; 0: reserve none")
	return c
}

// failoverCapacity says whether a cluster has the room that it should keep.
func failoverCapacity(x *v1.Cluster) string {
	switch {
	case x.Failover == 0:
		return "the cluster keeps no room for the loss of a node"
	case x.Shortfall != "":
		return "the cluster lacks failover capacity: " + oneLine(x.Shortfall)
	}
	return "the cluster keeps room for the loss of any one node"
}

var balancing = map[bool]string{true: "the cluster balances its HA VMs automatically", false: "the cluster migrates VMs only on request"}

// writeRules names the HA VMs that are bound to nodes or to each other, and says whether the cluster balances them.
func writeRules(out io.Writer, x *v1.Cluster) {
	var lines []string
	for _, v := range x.VMs {
		if p := v.Protection; p != nil && (p.Nodes != "" || p.Together != "") {
			lines = append(lines, oneLine(v.Name+": "+strings.Join(protectWords(*p), " ")))
		}
	}
	if x.AutoBalance {
		lines = append(lines, balancing[true])
	}
	if len(lines) > 0 {
		fmt.Fprintf(out, "\n%s\n", strings.Join(lines, "\n"))
	}
}
