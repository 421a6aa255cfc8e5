package vmcmd

import (
	"slices"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// maxPending bounds the count that another node reports.
const maxPending = 999

// listVMs returns the VMs of the whole cluster, or of one node with --on.
func listVMs(cmd *cobra.Command, c *client.Client) ([]v1.VM, error) {
	ctx := cmd.Context()
	all, err := c.VMs().ListCluster(ctx)
	if err != nil || slices.ContainsFunc(all, func(v v1.VM) bool { return v.Node != "" }) {
		return all, err
	}
	// The list may cover only one node. A node of release 0.3 or earlier has a
	// summary of the other members' VMs.
	n, err := c.Node().Get(ctx)
	if err != nil {
		return nil, err
	}
	for i := range all {
		if !all[i].Protected || all[i].Starts > 0 {
			all[i].Node = n.Name
		}
	}
	if cli.From(cmd).Via != "" || cli.Structured(cmd) {
		return all, nil
	}
	cluster, _ := c.Cluster().Get(ctx) // the node may be in none
	for _, v := range cluster.VMs {
		if !slices.ContainsFunc(all, func(o v1.VM) bool { return o.Name == v.Name && (v.Protected || v.Node == o.Node) }) {
			all = append(all, v1.VM{
				Name: v.Name, Node: v.Node, State: v.State, Status: v.CurrentStatus(), Uptime: v.Uptime, Load: v.Load,
				Definition: v1.Definition{VCPUs: v.VCPUs, Memory: v.Memory, Tags: v.Tags},
				Addresses:  v.Addresses, Pending: make([]v1.PendingChange, min(max(v.Pending, 0), maxPending)), // Remark only counts them
			})
		}
	}
	return all, nil
}
