package netcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

const warningTimeout = 3 * time.Second

// warnOfVLANs makes a command warn when a network's VLAN is not what its user is likely to mean.
func warnOfVLANs(c *cobra.Command) *cobra.Command {
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		concerned := slices.ContainsFunc([]string{"address", "vlan", "node-vlan", "role"}, cmd.Flags().Changed)
		if err := run(cmd, args); err != nil || !concerned {
			return err
		}
		return cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			limited, cancel := context.WithTimeout(cmd.Context(), warningTimeout)
			defer cancel()
			all, _ := c.Node().Networks(limited) // the change has succeeded, but the node's address may have changed
			if i := slices.IndexFunc(all, func(n v1.Network) bool { return n.Name == args[0] }); i >= 0 {
				cli.Warn(cmd, vlanWarnings(&all[i], all, cmd.Flags().Changed))
			}
			return nil
		})(cmd, args)
	}
	return c
}

// vlanWarnings is about the network n. given reports whether the command has a flag.
func vlanWarnings(n *v1.Network, all []v1.Network, given func(flag string) bool) (warnings []string) {
	if given("address") && !given("role") && n.On != "" && len(n.Roles) == len(bundle.Roles()) {
		warnings = append(warnings, n.Name+" has all roles, so it also carries the page, the API and heartbeats; --role limits them")
	}
	if given("vlan") && n.VLAN != n.GuestVLAN && takesGuests(n) {
		warnings = append(warnings, fmt.Sprintf("%s has addresses and uplinks of its own, so its VMs stay untagged, as with --node-vlan %d", n.Name, n.VLAN))
	}
	for i := range all {
		open, closed := n, &all[i]
		if !takesGuests(n) {
			open, closed = closed, open
		}
		if takesGuests(open) && !takesGuests(closed) && carrierOf(open) == carrierOf(closed) && open.GuestVLAN == closed.VLAN {
			warnings = append(warnings, fmt.Sprintf("the VMs of %s are in the VLAN of %s, which is not for guests", open.Name, closed.Name))
		}
	}
	return warnings
}

// takesGuests is true for the networks of a node that lists no roles.
func takesGuests(n *v1.Network) bool {
	return len(n.Roles) == 0 || slices.Contains(n.Roles, string(bundle.RoleGuests))
}

func carrierOf(n *v1.Network) string { return cmp.Or(n.On, n.Name) }
