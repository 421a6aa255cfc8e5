package vmcmd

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
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/ctl/cli"
	"ringo/internal/limits"
)

// defineByFile defines a VM. One that cannot start yet is taken with a warning, since its volumes
// may come later.
func defineByFile(cmd *cobra.Command, c *client.Client, file string, dryRun bool) error {
	text, err := cli.ReadInput(cmd, file, limits.TextFile)
	if err != nil {
		return err
	}
	if file == "-" {
		file = "standard input"
	}
	x, err := bundle.ReadDefinition(text)
	if err != nil {
		return fmt.Errorf("%w: %w", cli.ErrUsage, bundle.InFile(file, err))
	}
	if x.Name == "" {
		return fmt.Errorf("%w: %s: the definition has no key name; write it as name: web", cli.ErrUsage, file)
	}
	done := fmt.Sprintf("%s: defined; start it with: ringoctl vm start %[1]s", x.Name)
	d, err := c.VMs().Define(cmd.Context(), v1.NewDefinition{Text: string(x.Source), DryRun: dryRun, Force: true})
	switch {
	case cli.LacksRoute(err) && !dryRun:
		return ChangeSettings(cmd, c, AddVM(x.Name, x.Text), done)
	case cli.ExitCode(err) == cli.ExitConflict:
		return fmt.Errorf("there is a VM %s already; change it with: ringoctl vm edit %[1]s", x.Name)
	case err != nil:
		return cli.Explain(cli.NeedsUpdate(err), cli.InFile(file))
	case dryRun:
		done = strings.TrimSpace(d.Text)
	case len(d.Warnings) > 0:
		done = x.Name + ": defined"
	}
	cli.WarnObstacles(cmd, d, cli.InFile(file))
	return cli.Say(cmd, "%s", done)
}

// AddVM returns a change of ringo.yaml that adds a VM's definition.
func AddVM(name string, text []byte) func(*settings.Tree) error {
	return func(t *settings.Tree) error {
		if old, err := t.Get("vms", name); err != nil || old != nil {
			return errors.Join(err, fmt.Errorf("there is a VM %s already; change it with: ringoctl vm edit %[1]s", name))
		}
		return t.Put("vms", name, text)
	}
}

// ChangeSettings changes the node's ringo.yaml, unless it was changed concurrently.
func ChangeSettings(cmd *cobra.Command, c *client.Client, change func(*settings.Tree) error, done string) error {
	version, text, err := ChangedSettings(cmd.Context(), c, change)
	if err == nil {
		err = c.Settings().Apply(cmd.Context(), version, text)
	}
	if err == nil {
		_, err = fmt.Fprintln(cmd.OutOrStdout(), done)
	}
	return err
}

// ChangedSettings returns the node's ringo.yaml with change applied, and the
// version on which the change is based.
func ChangedSettings(ctx context.Context, c *client.Client, change func(*settings.Tree) error) (version, text string, err error) {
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
		if err != nil && cli.ExitCode(err) != cli.ExitAbsent {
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
		err = cli.Say(cmd, "%s: nothing was changed", args[0])
		return errors.Join(err, os.Remove(name))
	}
	x, err := bundle.ReadDefinition(changed)
	if err != nil {
		err = bundle.InFile(name, err)
	} else {
		err = checkEdit(cmd, c, args[0], x, name)
	}
	if err != nil {
		return fmt.Errorf("%w\nyour text is in %s", err, name)
	}
	changed = x.Text
	if shared == "" {
		err = ChangeSettings(cmd, c, func(t *settings.Tree) error { return t.Put("vms", args[0], changed) }, args[0]+": changed")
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
	cli.WarnObstacles(cmd, d, cli.InFile(file))
	if cli.ExitCode(err) == cli.ExitAbsent {
		return nil
	}
	return cli.Explain(err, cli.InFile(file))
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
