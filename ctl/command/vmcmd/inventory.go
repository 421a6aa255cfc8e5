package vmcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/inventory"
)

func NewInventory() *cobra.Command {
	var host string
	c := &cobra.Command{
		Use: "inventory [--list | --host NAME | --csv]", Args: cli.Exactly(0), Short: "print the cluster's VMs as an inventory for Ansible, or for a spreadsheet",
		Long:    "Prints the JSON of an Ansible inventory script: groups by tag, node and state, and the addresses of the guest agents.",
		Example: "  printf '#!/bin/sh\\nexec ringoctl inventory \"$@\"\\n' > ringo.sh; chmod +x ringo.sh\n  ansible -i ringo.sh tag_web -m ping",
	}
	c.Flags().Bool("list", false, "all groups and hosts (the default)")
	c.Flags().StringVar(&host, "host", "", "the variables of one host")
	asCSV := c.Flags().Bool("csv", false, "a CSV file with a row for each VM")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if cmd.Flags().Changed("list") && cmd.Flags().Changed("host") {
			return fmt.Errorf("%w: give --list or --host", cli.ErrUsage)
		}
		if *asCSV {
			return printCSV(cmd, c)
		}
		guests, err := guests(cmd, c)
		if err != nil {
			return err
		}
		all := inventory.New(guests)
		out := json.NewEncoder(cli.Data(cmd))
		out.SetIndent("", "  ")
		if !cmd.Flags().Changed("host") {
			return out.Encode(all)
		}
		if all.Hosts[host] == nil {
			return &v1.Error{Status: http.StatusNotFound, Found: fmt.Sprintf("the inventory has no host %q", host)}
		}
		return out.Encode(all.Hosts[host])
	})
	return c
}

func printCSV(cmd *cobra.Command, c *client.Client) error {
	if cmd.Flags().Changed("list") || cmd.Flags().Changed("host") || cli.Structured(cmd) {
		return fmt.Errorf("%w: --csv does not go with --list, --host or -o", cli.ErrUsage)
	}
	file, err := c.VMs().InventoryCSV(cmd.Context())
	if err != nil {
		return cli.NeedsUpdate(err)
	}
	_, err = cmd.OutOrStdout().Write(file)
	return err
}

// guests returns the VMs of all nodes that answer, and the HA VMs that none of them has.
func guests(cmd *cobra.Command, c *client.Client) (all []inventory.Guest, err error) {
	ctx := cmd.Context()
	config, err := cli.ClientConfig(cmd)
	if err != nil {
		return nil, err
	}
	cluster, err := c.Cluster().Get(ctx)
	if err != nil {
		n, failed := c.Node().Get(ctx)
		if failed != nil {
			return nil, failed
		}
		if e, ok := errors.AsType[*v1.Error](err); !ok || e.Status != http.StatusNotFound && e.Status != http.StatusNotImplemented {
			cli.Warn(cmd, []string{"only the VMs of " + n.Name + " are listed: " + err.Error()})
		}
		cluster = v1.Cluster{Self: n.Name, Members: []v1.Member{{Name: n.Name}}}
	}
	listed := map[string]bool{} // HA VMs, which two nodes have during a migration
	for _, m := range cluster.Members {
		if m.Problem != "" {
			cli.Warn(cmd, []string{"the local VMs of " + m.Name + " are missing: " + m.Problem})
		}
		if m.Problem != "" || m.Witness {
			continue
		}
		config.Via = m.Name
		if m.Name == cluster.Self {
			config.Via = cli.From(cmd).Via
		}
		member := client.New(config)
		vms, err := member.VMs().List(ctx)
		member.Close()
		if err != nil {
			return nil, fmt.Errorf("node %s: %w", m.Name, err)
		}
		for _, v := range vms {
			if !v.Protected || !listed[v.Name] {
				all = append(all, inventory.Guest{VM: v, Node: m.Name})
			}
			listed[v.Name] = listed[v.Name] || v.Protected
		}
	}
	for _, x := range cluster.VMs {
		if x.Protected && !listed[x.Name] {
			v, err := c.VMs().Get(ctx, x.Name)
			if err != nil {
				return nil, err
			}
			v.State = x.State
			all = append(all, inventory.Guest{VM: v})
		}
	}
	return all, nil
}
