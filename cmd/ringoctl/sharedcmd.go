package main

import (
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/internal/limits"
)

func (r *remote) clusterExportCommand() *cobra.Command {
	return &cobra.Command{
		Use: "export", Short: "print the networks, SANs and pools that the cluster defines for all nodes", Args: exactly(0),
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			s, err := c.Settings().Shared(cmd.Context())
			if err != nil {
				return err
			}
			return writeSaved(cmd.OutOrStdout(), s.Text)
		}),
	}
}

func (r *remote) clusterApplyCommand() *cobra.Command {
	var file string
	var dryRun bool
	c := &cobra.Command{Use: "apply -f FILE", Short: "replace those networks, SANs and pools, and print the changes", Args: exactly(0)}
	c.Flags().StringVarP(&file, "file", "f", "-", "as ringoctl cluster export prints it; - is the standard input")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only check the file on all nodes, and print the changes")
	c.RunE = r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		text, err := readInput(cmd, file, limits.TextFile)
		if err != nil {
			return err
		}
		done, err := c.Settings().ApplyShared(cmd.Context(), client.Any, string(text), dryRun)
		if err == nil {
			err = r.showChanges(cmd, done)
		}
		if err != nil || dryRun {
			return err
		}
		return r.awaitNetworks(cmd, c, done.Changes)
	})
	return c
}

func (r *remote) showChanges(cmd *cobra.Command, done v1.SharedChanges) error {
	defer warn(cmd, done.Warnings)
	return r.show(cmd, done, func(row func(...any)) {
		if len(done.Changes) == 0 {
			row("no changes")
		}
		for _, x := range done.Changes {
			row(x.Node, x.Action, strings.TrimSuffix(x.Key+" "+x.Name+": "+strings.Join(x.Keys, ", "), ": "))
		}
	})
}
