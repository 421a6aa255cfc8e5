package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
)

func (r *remote) clusterShutdownCommand() *cobra.Command {
	within := 5 * time.Minute
	shutdown := &cobra.Command{
		Use: "shutdown", Args: exactly(0), Short: "shut all guests down in order and power all nodes off; what ran starts again with the nodes",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if within < time.Second {
				return fmt.Errorf("--within: found %v, expected a time such as 5m", within)
			}
			if asks(cmd) {
				fmt.Fprintln(cmd.ErrOrStderr(), "All VMs shut down and all nodes power off. This cannot be canceled.")
				if err := confirm(cmd); err != nil {
					return err
				}
			}
			plan, err := c.Cluster().Shutdown(cmd.Context(), v1.Shutdown{Within: int(within / time.Second)})
			if err != nil {
				return err
			}
			return r.show(cmd, plan, func(row func(...any)) {
				row("shutting down", commas(plan.Nodes))
				row("off within", time.Duration(plan.Within)*time.Second)
				if len(plan.Unreached) > 0 {
					row("not reached", commas(plan.Unreached))
				}
			})
		}),
	}
	shutdown.Flags().DurationVar(&within, "within", within, "the time until the nodes are off; guests that take longer than their share are powered off")
	return addYesFlag(shutdown)
}
