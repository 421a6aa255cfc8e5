package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
)

// cloneCommand clones a VM.
func (r *remote) cloneCommand() *cobra.Command {
	var keepTPM bool
	clone := &cobra.Command{
		Use: "clone NAME NEW", Args: exactly(2), ValidArgsFunction: r.vmNames(),
		Short: "clone a VM with its volumes",
		Long: "Copy a VM that is off or paused, or runs with a guest agent. The new one is off, does\n" +
			"not start with the node, and has its own MAC addresses; its RAM disks begin as the first start finds\n" +
			"them. What a paused guest has not written yet is missing in the copies, as after a power cut.",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			v, err := c.VMs().Get(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			task, err := c.VMs().CloneWith(cmd.Context(), args[0], v.Version, v1.Clone{Name: args[1], KeepTPM: keepTPM})
			if err != nil {
				return err
			}
			if err := follow(cmd, c, &task); err != nil {
				return err
			}
			name, more := args[1], ""
			if init := v.Definition.CloudInit; init != nil && len(init.Address) > 0 {
				more = fmt.Sprintf("\n%s: has the addresses of %s; change them before it starts: ringoctl vm edit %[1]s", name, args[0])
			}
			if tpm := v.Definition.TPM; tpm != nil && *tpm && !keepTPM {
				more += fmt.Sprintf("\n%s: has a new TPM, so a disk that is bound to that of %s needs its recovery key; --keep-tpm copies the TPM", name, args[0])
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: cloned; start it with: ringoctl vm start %[1]s%s\n", name, more)
			noteAutostart(cmd, c, args[1])
			return err
		}),
	}
	clone.Flags().BoolVar(&keepTPM, "keep-tpm", false, "copy the TPM with its identity and keys (default: the clone gets a new one)")
	return clone
}

// noteAutostart says whether a copy of a VM starts with the node. The copy is made in any case, so a
// failure to ask is none of the command.
func noteAutostart(cmd *cobra.Command, c *client.Client, name string) {
	switch v, err := c.VMs().Get(cmd.Context(), name); {
	case err != nil || v.Protected:
	case v.Definition.Autostart:
		note(cmd, name)("starts with the node; to keep it off: ringoctl vm set %s autostart=false", name)
	default:
		note(cmd, name)("does not start with the node; to have it do so: ringoctl vm set %s autostart=true", name)
	}
}

// follow shows a task's progress until it ends. Ctrl-C cancels it.
func follow(cmd *cobra.Command, c *client.Client, task *v1.Task) error {
	p := newProgress(cmd.ErrOrStderr(), task.What)
	err := c.Wait(cmd.Context(), task.ID, p.show)
	p.end()
	if cmd.Context().Err() != nil {
		err = errors.Join(err, c.Tasks().Cancel(context.WithoutCancel(cmd.Context()), task.ID))
	}
	return err
}

// followResult is follow, and prints the task's result, also after a failure.
func followResult(cmd *cobra.Command, c *client.Client, task *v1.Task) error {
	err := follow(cmd, c, task)
	ended, unread := c.Tasks().Get(cmd.Context(), task.ID)
	for line := range strings.Lines(ended.Result) {
		fmt.Fprintln(cmd.OutOrStdout(), oneLine(strings.TrimSuffix(line, "\n")))
	}
	return cmp.Or(err, unread)
}
