package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/frontend/facts"
)

// pendingHint is for a list of VMs.
func pendingHint(n int) string {
	if n == 1 {
		return "1 change pending"
	}
	return fmt.Sprintf("%d changes pending", n)
}

// printPending lists what a change of a VM has left pending. The change is made in any case, so a
// failure to ask is none of the command.
func printPending(cmd *cobra.Command, c *client.Client, name string) {
	v, _ := c.VMs().Get(cmd.Context(), name)
	for _, change := range v.Pending {
		fmt.Fprintln(cmd.OutOrStdout(), "  pending:", oneLine(facts.Pending(change)))
	}
}
