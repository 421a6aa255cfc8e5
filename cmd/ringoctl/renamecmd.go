package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
)

func (r *remote) renameCommand() *cobra.Command {
	return &cobra.Command{
		Use: "rename NAME NEW", Args: exactly(2), ValidArgsFunction: r.vmNames(),
		Short: "rename a stopped VM; its snapshots, volumes and identity stay",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			task, err := c.VMs().Rename(cmd.Context(), args[0], client.Any, args[1])
			if err == nil {
				err = follow(cmd, c, &task)
			}
			if err != nil {
				return explain(needsUpdate(err), func(v1.Problem) string { return "NEW" })
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: is %s now\n", args[0], args[1])
			return err
		}),
	}
}
