package main

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/settings"
	"ringo/internal/limits"
)

// applyCommand replaces the whole of a node's ringo.yaml.
func (r *remote) applyCommand() *cobra.Command {
	var file string
	var dryRun bool
	apply := addYesFlag(&cobra.Command{
		Use: "apply -f FILE", Args: exactly(0),
		Short: "replace the node's ringo.yaml, and print the changes; VMs that it does not have are deleted",
	})
	apply.Flags().StringVarP(&file, "file", "f", "-", "the ringo.yaml; - reads the standard input")
	apply.Flags().BoolVar(&dryRun, "dry-run", false, "only check the file and print the changes")
	apply.RunE = r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		text, err := readInput(cmd, file, limits.TextFile)
		if err != nil {
			return err
		}
		now, err := c.Settings().Get(cmd.Context())
		if err != nil {
			return err
		}
		changes, err := c.Settings().Check(cmd.Context(), now.Version, string(text))
		if e := (*v1.Error)(nil); errors.As(err, &e) && e.Status == http.StatusNotFound && strings.Contains(e.Found, "nothing at this path") {
			if dryRun {
				fmt.Fprintln(cmd.ErrOrStderr(), "This node's version cannot check a file without applying it; these are the differences of the texts.")
			}
			changes, err = textChanges(now.Text, string(text)), nil
		}
		if err == nil && !dryRun {
			if err = confirmDeletions(cmd, changes); err == nil {
				err = c.Settings().Apply(cmd.Context(), now.Version, string(text))
			}
		}
		if err != nil {
			return explain(err, inFile(file))
		}
		err = r.show(cmd, changes, func(row func(...any)) {
			if len(changes) == 0 {
				row("no changes")
			}
			for _, x := range changes {
				row(x.Action, strings.TrimSuffix(strings.TrimSpace(x.Key+" "+x.Name)+": "+strings.Join(x.Keys, ", "), ": "))
			}
		})
		if err != nil || dryRun || !slices.ContainsFunc(changes, altersNetwork) {
			return err
		}
		return r.awaitOwnNetworks(cmd, c)
	})
	return apply
}

// textChanges compares two ringo.yaml locally, for a node that cannot. Validation is left to the
// node.
func textChanges(last, next string) []v1.SettingsChange {
	all := []v1.SettingsChange{}
	a, lastErr := settings.Read([]byte(last))
	b, nextErr := settings.Read([]byte(next))
	if lastErr == nil && nextErr == nil {
		for _, c := range settings.Diff(a, b) {
			all = append(all, v1.SettingsChange(c))
		}
	}
	return all
}

// confirmDeletions asks a person at a terminal before VMs are deleted.
func confirmDeletions(cmd *cobra.Command, changes []v1.SettingsChange) error {
	var vms []string
	for _, c := range changes {
		if c.Key == "vms" && c.Action == settings.Deleted {
			vms = append(vms, c.Name)
		}
	}
	if len(vms) == 0 || !asks(cmd) {
		return nil
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "The file does not have these VMs, so they are deleted: %s.\n"+
		"Their definitions and RAM disks are lost; their volumes stay.\n", strings.Join(vms, ", "))
	return confirm(cmd)
}
