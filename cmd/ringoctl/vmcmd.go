package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/facts"
)

// vmActions are the commands that do something to a VM.
var vmActions = []struct{ word, about, done string }{
	{v1.ActionStart, "start a VM", "started"},
	{v1.ActionShutdown, "have the guest shut down, by its agent or the power button", "the power button was pressed"},
	{v1.ActionStop, "power a VM off at once; the guest may lose data", "turned off"},
	{v1.ActionReset, "press the reset button; the guest may lose data", "reset"},
	{v1.ActionPause, "pause a VM", "paused"},
	{v1.ActionResume, "let a paused VM run on", "resumed"},
	{v1.ActionNMI, "send a non-maskable interrupt to every vCPU", "an NMI was sent to every vCPU"},
}

func (r *remote) vmCommands() *cobra.Command {
	all := &cobra.Command{Use: "vm", Short: "define, start, stop and migrate VMs, and use their consoles"}
	all.AddCommand(
		r.listVMsCommand(),
		&cobra.Command{Use: "show NAME", Short: "show a VM's definition, state and counters", Args: exactly(1), ValidArgsFunction: r.vmNames(), RunE: r.on(r.showVM)},
		r.consoleCommand(),
		r.vncCommand(),
		r.screenshotCommand(),
		r.connectCommand(),
		r.cdromCommands(),
		r.resizeMemoryCommand(),
	)
	all.AddCommand(r.defineCommands()...)
	all.AddCommand(r.protectCommands()...)
	for _, a := range vmActions {
		all.AddCommand(&cobra.Command{
			Use: a.word + " NAME", Short: a.about, Args: exactly(1), ValidArgsFunction: r.vmNames(),
			RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
				v, err := c.VMs().Act(cmd.Context(), args[0], client.Any, a.word)
				if err != nil {
					return err
				}
				if r.output != "table" {
					return r.show(cmd, v, nil)
				}
				done := a.done
				if a.word == v1.ActionShutdown && v.Definition.Agent {
					done = "the guest was asked to shut down"
				}
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %s\n", v.Name, done)
				return err
			}),
		})
	}
	return all
}

func percent(v *v1.VM) string {
	if v.State != v1.StateRunning {
		return ""
	}
	return fmt.Sprintf("%.0f%%", v.Load.CPU)
}

// remark returns why a VM is stopped and whether it will restart, or what is pending and its first addresses.
func remark(v *v1.VM) string {
	var all []string
	if v.Waiting != "" {
		all = append(all, v.Waiting)
	}
	if end := facts.LastEnd(v, facts.Ringoctl, size); end != "" {
		all = append(all, end)
	}
	if len(v.Pending) > 0 {
		all = append(all, pendingHint(len(v.Pending)))
	}
	if len(v.Addresses) > 0 {
		all = append(all, strings.Join(v.Addresses[:min(len(v.Addresses), 3)], " "))
	}
	return strings.Join(all, "; ")
}

func (r *remote) showVM(cmd *cobra.Command, c *client.Client, args []string) error {
	v, err := c.VMs().Details(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	err = r.show(cmd, v, func(row func(...any)) {
		factRows(row).VM(&v, facts.Ringoctl)
		factRows(row).CPUTime(&v.CPU)
	})
	if err != nil || r.output != "table" || v.Report == "" {
		return err
	}
	for line := range strings.Lines(v.Report) {
		fmt.Fprintln(cmd.OutOrStdout(), strings.TrimRight(oneLine(line), " "))
	}
	return nil
}
