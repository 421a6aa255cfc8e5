package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
)

// balanceCommand evens out the load of a cluster's nodes.
func (r *remote) balanceCommand() *cobra.Command {
	apply := false
	balance := &cobra.Command{
		Use: "balance", Args: exactly(0), Short: "propose live migrations that balance the load; --apply runs them",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			b, err := c.Cluster().ProposeBalance(cmd.Context())
			if err != nil {
				return err
			}
			if r.output != "table" {
				err = r.show(cmd, b, nil)
			} else {
				err = writeBalance(cmd, &b)
			}
			if err != nil || len(b.Moves) == 0 || !apply {
				return err
			}
			task, err := c.Cluster().Balance(cmd.Context(), b.Version)
			if err != nil {
				return err
			}
			if err := follow(cmd, c, &task); err != nil || r.output != "table" {
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "\nAll of them were migrated.")
			return err
		}),
	}
	balance.Flags().BoolVar(&apply, "apply", false, "run the migrations, one after the other")
	return balance
}

// writeBalance prints a proposal for people.
func writeBalance(cmd *cobra.Command, b *v1.Balance) error {
	out := cmd.OutOrStdout()
	if len(b.Moves) == 0 {
		fmt.Fprintf(out, "No migration helps: %s\n\n", oneLine(b.Why))
	} else {
		err := writeTable(out, func(row func(...any)) {
			row("VM", "FROM", "TO")
			for _, m := range b.Moves {
				row(m.VM, m.From, m.To)
			}
		})
		if err != nil {
			return err
		}
		fmt.Fprintln(out)
	}
	return writeTable(out, func(row func(...any)) {
		row("NODE", "MEMORY", "AFTER", "CPU", "AFTER")
		for _, n := range b.Nodes {
			memory := func(used uint64) string { return partOf(float64(used), float64(n.Memory)) }
			cpu := func(used float64) string { return partOf(used, float64(100*n.CPUs)) }
			row(n.Name, memory(n.MemoryBefore+n.WantedBefore), memory(n.MemoryAfter+n.WantedAfter), cpu(n.CPUBefore), cpu(n.CPUAfter))
		}
	})
}

func partOf(part, whole float64) string { return fmt.Sprintf("%.0f%%", 100*part/max(whole, 1)) }
