package main

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
)

func (r *remote) listVMsCommand() *cobra.Command {
	var tags []string
	c := &cobra.Command{
		Use: "list", Args: exactly(0), Short: "list the VMs of the whole cluster; with --on, or as JSON or YAML, those of one node",
	}
	c.Flags().StringSliceVar(&tags, "tag", nil, "only the VMs that have all these tags")
	c.RunE = r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		lacks := func(v v1.VM) bool {
			return slices.ContainsFunc(tags, func(tag string) bool { return !slices.Contains(v.Latest().Tags, tag) })
		}
		vms, err := c.VMs().List(cmd.Context())
		if err != nil {
			return err
		}
		if r.output != "table" {
			return r.show(cmd, slices.DeleteFunc(vms, lacks), nil)
		}
		all, err := r.placeVMs(cmd.Context(), c, vms)
		if err != nil {
			return err
		}
		return writeTable(cmd.OutOrStdout(), func(row func(...any)) {
			row("NAME", "STATE", "VCPUS", "MEMORY", "CPU", "UPTIME", "REMARK", "NODE")
			for _, x := range all {
				if v := x.VM; !lacks(v) {
					row(v.Name, v.State, v.Definition.VCPUs, size(v.Definition.Memory), percent(&v), span(v.Uptime), remark(&v), x.node)
				}
			}
		})
	})
	return c
}

// maxPending bounds the count that another node reports.
const maxPending = 999

// placedVM is a VM with its node, which is empty for an HA VM that is off.
type placedVM struct {
	v1.VM
	node string
}

// placeVMs appends the VMs of the rest of its cluster to those of a node.
func (r *remote) placeVMs(ctx context.Context, c *client.Client, own []v1.VM) (all []placedVM, err error) {
	cluster, err := c.Cluster().Get(ctx)
	if err != nil { // the node is in none, or cannot tell now
		n, err := c.Node().Get(ctx)
		if err != nil {
			return nil, err
		}
		cluster = v1.Cluster{Self: n.Name}
	}
	for _, v := range own {
		all = append(all, placedVM{v, cluster.Self})
	}
	for _, v := range cluster.VMs {
		listed := (v.Node == cluster.Self || v.Protected) && slices.ContainsFunc(own, func(o v1.VM) bool { return o.Name == v.Name })
		if !listed && r.via == "" {
			all = append(all, placedVM{v1.VM{
				Name: v.Name, State: v.State, Reason: v.Reason, Waiting: v.Waiting, Uptime: v.Uptime, Load: v.Load, Protected: v.Protected,
				Definition: v1.Definition{VCPUs: v.VCPUs, Memory: v.Memory, Tags: v.Tags},
				Addresses:  v.Addresses, Pending: make([]v1.PendingChange, min(max(v.Pending, 0), maxPending)), // remark only counts them
			}, v.Node})
		}
	}
	return all, nil
}
