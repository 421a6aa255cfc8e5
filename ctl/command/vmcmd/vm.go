package vmcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/command/historycmd"
	"ringo/frontend/facts"
)

// New returns ringoctl vm. more are subcommands that other packages implement.
func New(more ...*cobra.Command) *cobra.Command {
	all := cli.Group("vm", "define, start, stop and migrate VMs, and use their consoles",
		listVMsCommand(), createCommand(), exportVMCommand(), setCommand(), renameCommand(), cloneCommand(), templateCommand(), deleteCommand(),
		&cobra.Command{Use: "show NAME", Short: "show a VM's definition, state and counters", Args: cli.Exactly(1), RunE: cli.OnNode(showVM)},
		&cobra.Command{Use: "edit NAME", Short: "change a VM's definition in your editor ($EDITOR)", Args: cli.Exactly(1), RunE: cli.OnNode(editVM)},
		cli.TextOutput(consoleCommand()), cli.TextOutput(vncCommand()), cli.TextOutput(connectCommand()), screenshotCommand(), sendKeysCommand(),
		cdromCommands(), resizeMemoryCommand(), moveCommand(), recoverCommand(), moveDiskCommand(), enrollCommand())
	all.AddCommand(slices.Concat(more, protectCommands(), backupCommands())...)
	all.AddCommand(powerCommands()...)
	all.AddCommand(historycmd.OfVM())
	all.AddCommand(passwordCommand(), execCommand(), copyCommand(), trimCommand(), nbdCommand(), defineFromNBDCommand())
	return cli.Complete(all, cli.Names{
		"NAME": cli.VMs, "NAME@SNAPSHOT": cli.VMs, "create NAME": cli.Fixed(), "import NAME": cli.Fixed(), "MEDIUM": cli.Volumes, "--template": cli.Volumes, "--from": cli.VMs, "migrate --to": cli.Nodes, "recover --to": cli.Nodes,
		"--range": cli.Fixed(historycmd.Ranges...),
		"USER":    cli.Fixed(), "COMMAND": cli.Fixed(), "KEYS": cli.Fixed("ctrl-alt-delete", "enter", "esc"), "DESTINATION": nil, "PROGRAM": nil,
		"--boot": cli.Fixed(v1.BootTargets()...), "--for": cli.Fixed(conditionNames()...), "--add-tag": cli.Tags, "--remove-tag": cli.Tags, "--add-nic": cli.Networks, "--remove-nic": cli.Networks,
		"--add-disk": cli.Volumes, "--remove-disk": cli.Volumes, "--add-cdrom": cli.Volumes, "--remove-cdrom": cli.Volumes,
	})
}

func percent(v *v1.VM) string {
	if v.State != v1.StateRunning {
		return ""
	}
	return fmt.Sprintf("%.0f%%", v.Load.CPU)
}

// Remark returns the reason of a VM's status, whether it will restart, what is pending, and its first addresses.
func Remark(v *v1.VM) string {
	var all []string
	if remark := facts.Remark(v, facts.Ringoctl, cli.Size[uint64]); remark != "" {
		all = append(all, remark)
	}
	if len(v.Pending) > 0 {
		all = append(all, pendingHint(len(v.Pending)))
	}
	if addresses := facts.Addresses(v); len(addresses) > 0 {
		all = append(all, strings.Join(addresses[:min(len(addresses), 3)], " "))
	}
	return strings.Join(all, "; ")
}

func showVM(cmd *cobra.Command, c *client.Client, args []string) error {
	v, err := c.VMs().Details(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	err = cli.Show(cmd, v, func(row func(...any)) {
		cli.FactRows(row).VM(&v, facts.Ringoctl)
		if v.State != v1.StateUnknown {
			cli.FactRows(row).CPUTime(&v.CPU)
		}
	})
	if err != nil || cli.Structured(cmd) || v.Report == "" {
		return err
	}
	for line := range strings.Lines(v.Report) {
		fmt.Fprintln(cmd.OutOrStdout(), strings.TrimRight(cli.OneLine(line), " "))
	}
	return nil
}

func listVMsCommand() *cobra.Command {
	var tags []string
	c := &cobra.Command{
		Use: "list", Args: cli.Exactly(0), Short: "list the VMs of the whole cluster; with --on, those of one node",
	}
	c.Flags().StringSliceVar(&tags, "tag", nil, "only the VMs that have all these tags")
	folder := c.Flags().String("folder", "", "only the VMs in this folder, or in one below it")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		lacks := func(v v1.VM) bool {
			if *folder != "" && !strings.HasPrefix(v.Latest().Folder+"/", strings.TrimSuffix(*folder, "/")+"/") {
				return true
			}
			return slices.ContainsFunc(tags, func(tag string) bool { return !slices.Contains(v.Latest().Tags, tag) })
		}
		all, err := listVMs(cmd, c)
		if err != nil {
			return err
		}
		all = slices.DeleteFunc(all, lacks)
		return cli.Show(cmd, all, func(row func(...any)) {
			row("NAME", "STATE", "VCPUS", "MEMORY", "CPU", "UPTIME", "REMARK", "NODE")
			for _, v := range all {
				row(v.Name, v.CurrentStatus().State, v.Definition.VCPUs, cli.Size(v.Definition.Memory), percent(&v), cli.Span(v.Uptime), Remark(&v), v.Node)
			}
		})
	})
	return c
}

// pendingHint is for a list of VMs.
func pendingHint(n int) string {
	if n == 1 {
		return "1 change pending"
	}
	return fmt.Sprintf("%d changes pending", n)
}

// printPending lists what a change of a VM has left pending. The change is made in any case, so a
// failure to ask is none of the command.
func printPending(cmd *cobra.Command, c *client.Client, name string) {
	v, _ := c.VMs().Get(cmd.Context(), name)
	for _, change := range v.Pending {
		fmt.Fprintln(cmd.OutOrStdout(), "  pending:", cli.OneLine(facts.Pending(change)))
	}
}
