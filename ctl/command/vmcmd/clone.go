package vmcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// cloneCommand clones a VM.
func cloneCommand() *cobra.Command {
	var keepTPM bool
	clone := &cobra.Command{
		Use: "clone NAME NEW", Args: cli.Exactly(2),
		Short: "clone a VM with its volumes",
		Long: "Copy a VM that is off or paused, or runs with a guest agent. The new one is off, does\n" +
			"not start with the node, and has its own MAC addresses; its RAM disks begin as the first start finds\n" +
			"them. What a paused guest has not written yet is missing in the copies, as after a power cut.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			v, err := c.VMs().Get(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if err := cli.Await(cmd, c)(c.VMs().CloneWith(cmd.Context(), args[0], v.Version, v1.Clone{Name: args[1], KeepTPM: keepTPM})); err != nil {
				return err
			}
			name, more := args[1], ""
			if init := v.Definition.CloudInit; init != nil && len(init.Address) > 0 {
				more = fmt.Sprintf("\n%s: has the addresses of %s; change them before it starts: ringoctl vm edit %[1]s", name, args[0])
			}
			if tpm := v.Definition.TPM; tpm != nil && *tpm && !keepTPM {
				more += fmt.Sprintf("\n%s: has a new TPM, so a disk that is bound to that of %s needs its recovery key; --keep-tpm copies the TPM", name, args[0])
			}
			err = cli.Say(cmd, "%s: cloned; start it with: ringoctl vm start %[1]s%s", name, more)
			NoteAutostart(cmd, c, args[1])
			return err
		}),
	}
	clone.Flags().BoolVar(&keepTPM, "keep-tpm", false, "copy the TPM with its identity and keys (default: the clone gets a new one)")
	return clone
}

// NoteAutostart says whether a copy of a VM starts with the node. The copy is made in any case, so a
// failure to ask is none of the command.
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
	return &cobra.Command{
		Use: "rename NAME NEW", Args: cli.Exactly(2),
		Short: "rename a stopped VM; its snapshots, volumes and identity stay",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := cli.Await(cmd, c)(c.VMs().Rename(cmd.Context(), args[0], client.Any, args[1])); err != nil {
				return cli.Explain(cli.NeedsUpdate(err), func(v1.Problem) string { return "NEW" })
			}
			return cli.Say(cmd, "%s: is %s now", args[0], args[1])
		}),
	}
}
