package vmcmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// cloneCommand clones a VM.
func cloneCommand() *cobra.Command {
	var to v1.Clone
	var networks []string
	clone := &cobra.Command{
		Use: "clone NAME[@SNAPSHOT] NEW", Args: cli.Exactly(2),
		Short: "clone a VM, a snapshot or a template with its volumes",
		Long: "The clone is off, and has its own MAC addresses; its RAM disks begin as the first start finds them.\n" +
			"That of a VM that is on is crash-consistent, unless a guest agent freezes its file systems.\n" +
			"vm create --from also changes the clone's settings.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
			if args[0], to.Snapshot, err = cutSnapshot(args[0]); err != nil {
				return err
			}
			v, err := c.VMs().Get(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			to, found := to, true // found: this node can find the clone afterwards
			to.Name, to.Networks = args[1], v1.NamesOf(networks...)
			if to.To != "" {
				to.To, found = destinationOf(cmd, c, to.To)
			}
			task, err := c.VMs().CloneWith(cmd.Context(), args[0], v.Version, to)
			if err = cli.Await(cmd, c)(task, err); err != nil {
				return err
			}
			name, more := args[1], ""
			if init := v.Definition.CloudInit; init != nil && len(init.Address) > 0 && !v.Definition.Template {
				more = fmt.Sprintf("\n%s: has the addresses of %s; change them before it starts: ringoctl vm edit %[1]s", name, args[0])
			}
			if tpm := v.Definition.TPM; tpm != nil && *tpm && !to.KeepTPM {
				more += fmt.Sprintf("\n%s: has a new TPM, so a disk that is bound to that of %s needs its recovery key; --keep-tpm copies the TPM", name, args[0])
			}
			if !found {
				return cli.Say(cmd, "%s: cloned to %s%s", name, to.To, more)
			}
			err = cli.Say(cmd, "%s: cloned; start it with: ringoctl vm start %[1]s%s", name, more)
			noteClone(cmd, c, task, name)
			NoteAutostart(cmd, c, name)
			return err
		}),
	}
	cli.AddDecryptFlag(clone, &to.Decrypt)
	clone.Flags().BoolVar(&to.KeepTPM, "keep-tpm", false, "copy the TPM with its identity and keys (default: the clone gets a new one)")
	clone.Flags().StringVar(&to.Pool, "pool", "", "the pool for its volumes (default: those of the originals)")
	clone.Flags().StringVar(&to.To, "to", "", "the clone's node, as for vm migrate; --pool is then one of that node (default: the original's)")
	clone.Flags().StringSliceVar(&networks, "network", nil, "with --to: that node's network for the NICs, or FROM=TO (default: the same names)")
	clone.Flags().BoolVar(&to.Linked, "linked", false, "of a template: share its data instead of copying it")
	return clone
}

// cutSnapshot splits VM or VM@SNAPSHOT.
func cutSnapshot(arg string) (vm, snapshot string, err error) {
	vm, snapshot, found := strings.Cut(arg, "@")
	if found && (vm == "" || snapshot == "") {
		return "", "", fmt.Errorf("%w: found %q, expected VM or VM@SNAPSHOT", cli.ErrUsage, arg)
	}
	return vm, snapshot, nil
}

// noteClone prints the result of the task that made a clone. It leaves out the
// line about autostart, which NoteAutostart prints.
func noteClone(cmd *cobra.Command, c *client.Client, task v1.Task, name string) {
	task, _ = c.Tasks().Get(cmd.Context(), task.ID) // the clone exists, even if this request fails
	for line := range strings.Lines(task.Result) {
		if !strings.Contains(line, "autostart") {
			cli.Note(cmd, name)("%s", strings.TrimSpace(line))
		}
	}
}

func templateCommand() *cobra.Command {
	var off bool
	c := &cobra.Command{
		Use: "template NAME", Args: cli.Exactly(1),
		Short: "convert a stopped VM to a template, from which vm create --from makes VMs",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if _, err := c.VMs().Convert(cmd.Context(), args[0], client.Any, !off); err != nil {
				return err
			}
			if off {
				return cli.Say(cmd, "%s: is a VM; start it with: ringoctl vm start %[1]s", args[0])
			}
			return cli.Say(cmd, "%s: is a template; make a VM with: ringoctl vm create NEW --from %[1]s", args[0])
		}),
	}
	c.Flags().BoolVar(&off, "off", false, "convert the template back to a VM")
	return c
}

// NoteAutostart tells the user whether a copy of a VM starts with the node. It
// ignores a failed request, because the copy has been made.
func NoteAutostart(cmd *cobra.Command, c *client.Client, name string) {
	switch v, err := c.VMs().Get(cmd.Context(), name); {
	case err != nil || v.Protected:
	case v.Definition.Autostart:
		cli.Note(cmd, name)("starts with the node; to keep it off: ringoctl vm set %s autostart=false", name)
	default:
		cli.Note(cmd, name)("does not start with the node; to have it do so: ringoctl vm set %s autostart=true", name)
	}
}

func renameCommand() *cobra.Command {
	var hibernate bool
	cmd := &cobra.Command{
		Use: "rename NAME NEW", Args: cli.Exactly(2),
		Short: "rename a VM; its snapshots, volumes and identity stay",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := cli.Await(cmd, c)(c.VMs().RenameWith(cmd.Context(), args[0], client.Any, v1.Rename{Name: args[1], Hibernate: hibernate})); err != nil {
				return cli.Explain(cli.NeedsUpdate(err), func(v1.Problem) string { return "NEW" })
			}
			return cli.Say(cmd, "%s: is %s now", args[0], args[1])
		}),
	}
	cmd.Flags().BoolVar(&hibernate, "hibernate", false, "until the upgrade to 0.5 is final: let a running VM stand still while its memory is saved and read again")
	return cmd
}
