package netcmd

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

const rolesTimeout = 3 * time.Second

// warnOfRoles makes a command warn when it gives the node an address in a VLAN
// without setting roles. The default roles then open the page and the API to
// the guests in that VLAN.
func warnOfRoles(c *cobra.Command) *cobra.Command {
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if err := run(cmd, args); err != nil || !cmd.Flags().Changed("address") || cmd.Flags().Changed("role") {
			return err
		}
		return cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			limited, cancel := context.WithTimeout(cmd.Context(), rolesTimeout)
			defer cancel()
			all, _ := c.Node().Networks(limited) // the change has succeeded, but the node's address may have changed
			if slices.ContainsFunc(all, func(n v1.Network) bool {
				return n.Name == args[0] && n.On != "" && len(n.Roles) == len(bundle.Roles())
			}) {
				cli.Warn(cmd, []string{args[0] + " has all roles, so it also carries the page, the API and heartbeats; --role limits them"})
			}
			return nil
		})(cmd, args)
	}
	return c
}
