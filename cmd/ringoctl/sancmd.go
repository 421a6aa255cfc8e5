package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
)

func (r *remote) sanCommands() *cobra.Command {
	add := r.defineCommand("add NAME", "add a SAN, on all nodes of the cluster", "san", sanFlags)
	set := r.redefineCommand("change a SAN; open LUNs get new portals and secrets at once", "san", sanFlags)
	add.PostRunE = r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
		sans, err := c.Node().SANs(cmd.Context())
		warnOfScan(cmd, sans, err, args[0])
		return nil
	})
	set.PostRunE = add.PostRunE
	return group("san", "add, change and remove iSCSI, NVMe/TCP, Fibre Channel and SAS arrays; ringoctl disk list shows their LUNs",
		add, set, r.undefineCommand("remove NAME", "remove a SAN that is not in use", "san"))
}

// warnOfScan reports the portals that fail and the SANs without a LUN, or only those of one name. Neither
// is an error, since the array may be set up later.
func warnOfScan(cmd *cobra.Command, all []v1.SANStatus, err error, name string) {
	if err != nil && !lacksRoute(err) {
		warn(cmd, []string{"the SANs were not checked: " + err.Error()})
	}
	for _, s := range all {
		if name != "" && name != s.Name {
			continue
		}
		var warnings []string
		for _, p := range s.Portals {
			if p.State == "down" {
				warnings = append(warnings, fmt.Sprintf("SAN %s at %s: %s", s.Name, p.Portal, p.Reason))
			}
		}
		if len(s.LUNs) == 0 && len(warnings) < len(s.Portals) {
			warnings = append(warnings, fmt.Sprintf("SAN %s shows this node no LUN; map one to its initiator name on the array", s.Name))
		}
		warn(cmd, warnings)
	}
}
