package clustercmd

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func checkCommand() *cobra.Command {
	return &cobra.Command{
		Use: "check", Args: cli.Exactly(0), Short: "validate networks, storage paths, clocks, versions and processors, also of a single node, and advise on hardening",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			x, err := c.Cluster().Check(cmd.Context())
			if err != nil {
				return err
			}
			count := map[string]int{}
			for _, f := range x.Findings {
				count[f.State]++
			}
			err = cli.Show(cmd, x, func(row func(...any)) {
				row("STATE", "CHECK", "NODE", "FINDING")
				for _, f := range slices.Concat(x.Findings, x.Hardening) {
					row(f.State, f.Check, f.Node, f.Text)
					if f.Fix != "" {
						row("  fix", f.Check, f.Node, f.Fix)
					}
				}
			})
			if err == nil && !x.OK {
				err = fmt.Errorf("%d failed, %d not checked", count[v1.CheckFailed], count[v1.CheckSkipped])
			}
			return err
		}),
	}
}
