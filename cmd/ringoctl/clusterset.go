package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
)

func (r *remote) clusterSetCommand() *cobra.Command {
	var failover int
	c := &cobra.Command{
		Use: "set --failover NODES", Args: exactly(0), Short: "reserve capacity for the failure of a node",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if !cmd.Flags().Changed("failover") || failover < 0 || failover > 1 {
				return fmt.Errorf("%w: give --failover 0 or --failover 1", errUsage)
			}
			if err := c.Cluster().SetFailover(cmd.Context(), failover); err != nil {
				return err
			}
			x, err := c.Cluster().Get(cmd.Context())
			if err == nil {
				_, err = fmt.Fprintln(cmd.OutOrStdout(), failoverCapacity(&x))
			}
			return err
		}),
	}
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
