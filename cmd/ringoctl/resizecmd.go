package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
)

func (r *remote) resizeMemoryCommand() *cobra.Command {
	return &cobra.Command{
		Use: "memory NAME SIZE", Args: exactly(2), ValidArgsFunction: r.vmNames(),
		Short: "resize a running guest's RAM, between memory and memory-max",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			n, err := bundle.ParseSize(args[1])
			if err != nil {
				return fmt.Errorf("%w: SIZE: %w", errUsage, err)
			}
			v, err := c.VMs().Get(cmd.Context(), args[0])
			if err == nil {
				v, err = c.VMs().ResizeMemory(cmd.Context(), v.Name, v.Version, n)
			}
			if err != nil {
				return err
			}
			if r.output != "table" {
				return r.show(cmd, v, nil)
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: the guest is asked to have %s\n", v.Name, size(n))
			return err
		}),
	}
}
