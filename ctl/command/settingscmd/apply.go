package settingscmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/settings"
	"ringo/ctl/cli"
	"ringo/internal/limits"
)

// NewApply returns ringoctl apply, which replaces a node's whole ringo.yaml.
func NewApply() *cobra.Command {
	var file string
	var dryRun bool
	apply := cli.AddYesFlag(&cobra.Command{
		Use: "apply -f FILE", Args: cli.Exactly(0),
		Short: "replace the node's ringo.yaml, and print the changes; VMs that it does not have are deleted",
	})
	apply.Flags().StringVarP(&file, "file", "f", "-", "the ringo.yaml; - reads the standard input")
	apply.Flags().BoolVar(&dryRun, "dry-run", false, "only check the file and print the changes")
	apply.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		text, err := cli.ReadInput(cmd, file, limits.TextFile)
		if err != nil {
			return err
		}
		now, err := c.Settings().Get(cmd.Context())
		if err != nil {
			return err
		}
		changes, err := c.Settings().Check(cmd.Context(), now.Version, string(text))
		if cli.LacksRoute(err) {
			if dryRun {
				fmt.Fprintln(cmd.ErrOrStderr(), "This node's version cannot check a file without applying it; these are the differences of the texts.")
			}
			changes, err = TextChanges(now.Text, string(text)), nil
		}
		if err == nil && !dryRun {
			if err = confirmDeletions(cmd, changes); err == nil {
				err = applyOwn(cmd, c, now.Version, text)
			}
		}
		if err != nil {
			return cli.Explain(err, cli.InFile(file))
		}
		err = cli.Show(cmd, changes, func(row func(...any)) {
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
		return followTrials(cmd, c, nil)
	})
	return apply
}

// TextChanges compares two versions of ringo.yaml on this PC, for a node that
// is too old to compare them. It does not validate them.
func TextChanges(last, next string) []v1.SettingsChange {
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
	if len(vms) == 0 || !cli.Asks(cmd) {
		return nil
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "The file does not have these VMs, so they are deleted: %s.\n"+
		"Their definitions and RAM disks are lost; their volumes stay.\n", strings.Join(vms, ", "))
	return cli.Confirm(cmd)
}

func NewExport() *cobra.Command {
	return exportCommand("print the node's ringo.yaml with all that was changed on it", client.Settings.Get)
}

func NewClusterExport() *cobra.Command {
	return exportCommand("print the settings that the cluster defines for all nodes, such as networks and backup jobs", client.Settings.Shared)
}

func exportCommand(about string, get func(client.Settings, context.Context) (v1.Settings, error)) *cobra.Command {
	return &cobra.Command{Use: "export", Short: about, Args: cli.Exactly(0), RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		now, err := get(c.Settings(), cmd.Context())
		if err != nil {
			return err
		}
		return cli.WriteSaved(cmd.OutOrStdout(), now.Text)
	})}
}

func NewClusterApply() *cobra.Command {
	var file string
	var dryRun bool
	c := &cobra.Command{Use: "apply -f FILE", Short: "replace all of the cluster's settings, and print the changes", Args: cli.Exactly(0)}
	c.Flags().StringVarP(&file, "file", "f", "-", "as ringoctl cluster export prints it; - is the standard input")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only check the file on all nodes, and print the changes")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		text, err := cli.ReadInput(cmd, file, limits.TextFile)
		if err != nil {
			return err
		}
		done, err := c.Settings().ApplyShared(cmd.Context(), client.Any, string(text), dryRun)
		if err == nil {
			err = showChanges(cmd, done)
		}
		if err != nil || dryRun {
			return err
		}
		return awaitNetworks(cmd, c, done.Changes)
	})
	return c
}

func showChanges(cmd *cobra.Command, done v1.SharedChanges) error {
	defer cli.Warn(cmd, done.Warnings)
	return cli.Show(cmd, done, func(row func(...any)) {
		if len(done.Changes) == 0 {
			row("no changes")
		}
		for _, x := range done.Changes {
			row(x.Node, x.Action, strings.TrimSuffix(strings.TrimSpace(x.Key+" "+x.Name)+": "+strings.Join(x.Keys, ", "), ": "))
		}
	})
}
