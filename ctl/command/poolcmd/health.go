package poolcmd

import (
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/frontend/facts"
)

var healthHead = []any{"NAME", "SERIAL", "SMART", "TEMPERATURE", "WEAR", "HOURS", "LATENCY", "ERRORS", "BAD BLOCKS", "USED BY"}

func healthRow(d *v1.Disk) []any {
	var errors any = ""
	if d.IO != nil {
		errors = d.IO.Errors
	}
	return []any{
		d.Name, d.Serial, facts.SMARTVerdict(d.SMART), facts.SMARTValue(d.SMART, "temperature-celsius", "%d C"), facts.SMARTValue(d.SMART, "wear-percent", "%d%%"),
		facts.SMARTValue(d.SMART, "power-on-hours", "%d"), facts.Latency(d.IO), errors, d.BadBlocks, d.User,
	}
}

func healthCommand() *cobra.Command {
	return &cobra.Command{
		Use: "health [NAME]", Short: "show the wear, latency and errors of the machine's disks, or all SMART values of one", Args: cli.Between(0, 1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			all, err := c.Node().Disks(cmd.Context())
			if err != nil {
				return err
			}
			all = slices.DeleteFunc(all, func(d v1.Disk) bool { return d.Driver == "" || strings.Contains(d.Name, "/") })
			if len(args) == 1 {
				return showHealth(cmd, all, args[0])
			}
			return cli.Show(cmd, all, func(row func(...any)) {
				row(healthHead...)
				for i := range all {
					row(healthRow(&all[i])...)
				}
			})
		}),
	}
}

func showHealth(cmd *cobra.Command, all []v1.Disk, name string) error {
	i := slices.IndexFunc(all, func(d v1.Disk) bool {
		return d.Name == name || slices.ContainsFunc(d.Stable, func(s string) bool { return strings.EqualFold(s, name) })
	})
	if i < 0 {
		return &v1.Error{Status: http.StatusNotFound, Found: "the machine has no whole disk " + name, Do: "ringoctl disk health lists them"}
	}
	d := &all[i]
	return cli.Show(cmd, d, func(row func(...any)) {
		row("name", d.Name)
		row("model", d.Model)
		row("serial", d.Serial)
		if d.Slot != "" {
			row("slot", d.Slot)
		}
		if d.IO != nil {
			row("latency", facts.Latency(d.IO))
			row("requests", d.IO.Requests)
			row("errors", d.IO.Errors)
		}
		row("bad blocks", d.BadBlocks)
		if d.SMART == nil {
			row("SMART", "the disk has given no data")
			return
		}
		row("SMART", facts.SMARTVerdict(d.SMART)+", read "+cli.LocalTime(d.SMART.Read))
		cli.FactRows(row).SMART(d.SMART)
	})
}
