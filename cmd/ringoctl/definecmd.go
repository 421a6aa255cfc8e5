package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/settings"
	"ringo/internal/limits"
)

// defineCommands create, edit, clone, delete and migrate VMs.
func (r *remote) defineCommands() []*cobra.Command {
	edit := &cobra.Command{
		Use: "edit NAME", Args: exactly(1), ValidArgsFunction: r.vmNames(),
		Short: "change a VM's definition in your editor ($EDITOR)", RunE: r.on(editVM),
	}
	return []*cobra.Command{
		r.createCommand(), r.importCommand(), r.exportVMCommand(), r.setCommand(), edit, r.renameCommand(),
		r.cloneCommand(), r.deleteCommand(), r.moveCommand(), r.moveDiskCommand(), r.enrollCommand(),
	}
}

// moveCommand live-migrates a VM to another node.
func (r *remote) moveCommand() *cobra.Command {
	var m v1.Move
	var limit string
	move := &cobra.Command{
		Use: "migrate NAME --to NODE", Aliases: []string{"move"}, Args: exactly(1), ValidArgsFunction: r.vmNames(),
		Short: "live-migrate a VM to another node of the installation",
	}
	move.Flags().StringVar(&m.To, "to", "", "the other node: its name in the cluster or in ringoctl context list, or an address at which this node reaches it")
	move.Flags().Float64Var(&m.Downtime, "downtime", 0, "longest downtime in seconds (0: 0.1)")
	move.Flags().StringVar(&limit, "limit", "", "bandwidth limit in bytes a second while the guest runs, such as 50M (default: no limit)")
	move.Flags().BoolVar(&m.PostCopy, "post-copy", false, "if pre-copy does not converge, switch over and fetch the remaining memory afterwards; until then the loss of either node crashes the VM")
	move.Flags().BoolVar(&m.Check, "check", false, "only run the precheck")
	move.RunE = r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if m.To == "" {
			return fmt.Errorf("%w: --to is missing, which says where the VM goes", errUsage)
		}
		m := m
		if limit != "" {
			n, err := bundle.ParseSize(limit)
			if err != nil {
				return fmt.Errorf("%w: --limit: %w", errUsage, err)
			}
			m.Limit = n
		}
		v, err := c.VMs().Get(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if address, err := r.addressOf(m.To); err == nil && !v.Protected { // a cluster knows its nodes by name
			m.To = address
		}
		task, err := c.VMs().Migrate(cmd.Context(), args[0], client.Any, m)
		if err != nil {
			return err
		}
		err = follow(cmd, c, &task)
		switch {
		case err != nil:
			return err
		case m.Check:
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: the precheck has passed\n", args[0])
		default:
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: runs on %s\n", args[0], m.To)
		}
		return err
	})
	return move
}

// settingsCommands export and import the whole of a node's ringo.yaml.
func (r *remote) settingsCommands() []*cobra.Command {
	export := &cobra.Command{
		Use: "export", Args: exactly(0), Short: "print the node's ringo.yaml with all that was changed on it",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			now, err := c.Settings().Get(cmd.Context())
			if err == nil {
				err = writeSaved(cmd.OutOrStdout(), now.Text)
			}
			return err
		}),
	}
	return []*cobra.Command{r.applyCommand(), export}
}

// defineByFile defines a VM. One that cannot start yet is taken with a warning, since its volumes
// may come later.
func defineByFile(cmd *cobra.Command, c *client.Client, file string, dryRun bool) error {
	text, err := readInput(cmd, file, limits.TextFile)
	if err != nil {
		return err
	}
	if file == "-" {
		file = "standard input"
	}
	x, err := bundle.ReadDefinition(text)
	if err != nil {
		return fmt.Errorf("%w: %s", errUsage, strings.Replace(err.Error(), bundle.ConfigName, file, 1))
	}
	if x.Name == "" {
		return fmt.Errorf("%w: %s: the definition has no key name; write it as name: web", errUsage, file)
	}
	done := fmt.Sprintf("%s: defined; start it with: ringoctl vm start %[1]s", x.Name)
	d, err := c.VMs().Define(cmd.Context(), v1.NewDefinition{Text: string(x.Source), DryRun: dryRun, Force: true})
	switch {
	case lacksRoute(err) && !dryRun:
		return changeSettings(cmd, c, addVM(x.Name, x.Text), done)
	case exitCode(err) == exitConflict:
		return fmt.Errorf("there is a VM %s already; change it with: ringoctl vm edit %[1]s", x.Name)
	case err != nil:
		return explain(needsUpdate(err), inFile(file))
	case dryRun:
		done = strings.TrimSpace(d.Text)
	case len(d.Warnings) > 0:
		done = x.Name + ": defined"
	}
	warnObstacles(cmd, d, inFile(file))
	_, err = fmt.Fprintln(cmd.OutOrStdout(), done)
	return err
}

// addVM is the change that adds a definition.
func addVM(name string, text []byte) func(*settings.Tree) error {
	return func(t *settings.Tree) error {
		if old, err := t.Get("vms", name); err != nil || old != nil {
			return errors.Join(err, fmt.Errorf("there is a VM %s already; change it with: ringoctl vm edit %[1]s", name))
		}
		return t.Put("vms", name, text)
	}
}

// changeSettings changes the node's ringo.yaml, unless it was changed concurrently.
func changeSettings(cmd *cobra.Command, c *client.Client, change func(*settings.Tree) error, done string) error {
	version, text, err := changedSettings(cmd.Context(), c, change)
	if err == nil {
		err = c.Settings().Apply(cmd.Context(), version, text)
	}
	if err == nil {
		_, err = fmt.Fprintln(cmd.OutOrStdout(), done)
	}
	return err
}

// changedSettings returns the node's ringo.yaml with a change, and the version that it was made of.
func changedSettings(ctx context.Context, c *client.Client, change func(*settings.Tree) error) (version, text string, err error) {
	now, err := c.Settings().Get(ctx)
	if err != nil {
		return "", "", err
	}
	t, err := settings.Read([]byte(now.Text))
	if err == nil {
		err = change(t)
	}
	if err != nil {
		return "", "", err
	}
	changed, err := t.Text()
	return now.Version, string(changed), err
}

// editVM opens a definition in the user's editor. If the node refuses the result, the file is kept.
func editVM(cmd *cobra.Command, c *client.Client, args []string) error {
	now, err := c.Settings().Get(cmd.Context())
	if err != nil {
		return err
	}
	t, err := settings.Read([]byte(now.Text))
	if err != nil {
		return err
	}
	text, err := t.Get("vms", args[0])
	if err != nil {
		return err
	}
	shared := "" // the version of an HA VM, which ringo.yaml does not have
	if text == nil {
		x, err := c.VMs().Text(cmd.Context(), args[0])
		if err != nil && exitCode(err) != exitAbsent {
			return err
		}
		if err == nil {
			text, shared = []byte(x.Text), x.Version
		}
	}
	if text == nil {
		return &v1.Error{Status: http.StatusNotFound, Asked: "edit", Found: "there is no VM " + args[0]}
	}
	f, err := os.CreateTemp("", args[0]+"-*.yaml")
	if err != nil {
		return err
	}
	name := f.Name()
	_, err = f.Write(text)
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := runEditor(cmd, name); err != nil {
		return err
	}
	changed, err := limits.ReadFile(name, limits.TextFile)
	if err != nil {
		return err
	}
	if bytes.Equal(bytes.TrimSpace(changed), bytes.TrimSpace(text)) {
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: nothing was changed\n", args[0])
		return errors.Join(err, os.Remove(name))
	}
	x, err := bundle.ReadDefinition(changed)
	if err != nil {
		err = errors.New(strings.Replace(err.Error(), bundle.ConfigName, name, 1))
	} else {
		err = checkEdit(cmd, c, args[0], x, name)
	}
	if err != nil {
		return fmt.Errorf("%w\nyour text is in %s", err, name)
	}
	if changed = x.Text; shared == "" {
		err = changeSettings(cmd, c, func(t *settings.Tree) error { return t.Put("vms", args[0], changed) }, args[0]+": changed")
	} else if err = c.VMs().SetText(cmd.Context(), args[0], shared, string(changed)); err == nil {
		_, err = fmt.Fprintln(cmd.OutOrStdout(), args[0]+": changed")
	}
	if err != nil {
		return fmt.Errorf("%w\nyour text is in %s", err, name)
	}
	printPending(cmd, c, args[0])
	return os.Remove(name)
}

// checkEdit has the node judge an edited definition by the lines of its file. A node that cannot do
// that, or has left the VM out, judges it when it is stored.
func checkEdit(cmd *cobra.Command, c *client.Client, vm string, x *bundle.Definition, file string) error {
	if x.Name != vm { // the VM is replaced by another
		return nil
	}
	d, err := c.VMs().Patch(cmd.Context(), vm, client.Any, v1.VMPatch{Text: string(x.Source), DryRun: true, Force: true})
	if warnObstacles(cmd, d, inFile(file)); exitCode(err) == exitAbsent {
		return nil
	}
	return explain(err, inFile(file))
}

// runEditor opens a file in the user's editor.
func runEditor(cmd *cobra.Command, name string) error {
	editor := os.Getenv("EDITOR")
	if editor == "" {
		editor = "vi"
	}
	words := strings.Fields(editor) // such as "code --wait"
	e := exec.CommandContext(cmd.Context(), words[0], append(words[1:], name)...)
	e.Stdin, e.Stdout, e.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := e.Run(); err != nil {
		return fmt.Errorf("the editor %s: %w; choose another one by EDITOR", editor, err)
	}
	return nil
}
