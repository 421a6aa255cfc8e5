package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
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
	if v.Reason != "" {
		all = append(all, v.Reason)
	}
	if v.RestartAt != nil {
		all = append(all, "starts again at "+v.RestartAt.Local().Format(time.TimeOnly))
	}
	if len(v.Pending) > 0 {
		all = append(all, pendingHint(len(v.Pending)))
	}
	if len(v.Addresses) > 0 {
		all = append(all, strings.Join(v.Addresses[:min(len(v.Addresses), 3)], " "))
	}
	if v.Held > 0 {
		all = append(all, size(v.Held)+" still held by a run that did not stop in time")
	}
	return strings.Join(all, "; ")
}

func (r *remote) showVM(cmd *cobra.Command, c *client.Client, args []string) error {
	v, err := c.VMs().Details(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	d := &v.Definition
	err = r.show(cmd, v, func(row func(...any)) {
		row("name", v.Name)
		if tags := v.Latest().Tags; len(tags) > 0 {
			row("tags", strings.Join(tags, ", "))
		}
		for line := range strings.Lines(v.Latest().Notes) {
			row("notes", strings.TrimSpace(line))
		}
		state, rest := v.State, v.VM
		rest.Pending, rest.Addresses = nil, nil
		if v.Waiting == v1.WaitingForMemory {
			state, rest.Waiting = state+", "+v.Waiting, ""
		}
		row("state", state)
		row("uptime", span(v.Uptime))
		row("last end", remark(&rest))
		row("starts", v.Starts)
		for _, change := range v.Pending {
			row("pending", pendingText(change))
		}
		if d.Agent {
			row("addresses", strings.Join(v.Addresses, ", "))
		}
		row("machine", d.Machine)
		row("memory", size(d.Memory)+", "+size(v.Load.Memory)+" in use")
		factRows(row).DynamicMemory(v.Load.Dynamic)
		row("vcpus", d.VCPUs)
		if d.VCPUsMax != 0 {
			row("vcpus-max", d.VCPUsMax)
		}
		if d.Firmware != "" {
			row("firmware", d.Firmware)
			row("secure-boot", yesNo(d.SecureBoot))
			row("boot-order", cmp.Or(strings.Join(d.BootOrder, ", "), "disk, cdrom"))
			row("uuid", d.UUID)
		} else {
			row("kernel", cmp.Or(d.Kernel, "installed on disk 0"))
			row("initrd", d.Initrd)
			row("cmdline", d.Cmdline)
		}
		row("autostart", yesNo(d.Autostart))
		row("on-crash", d.OnCrash)
		row("on-poweroff", d.OnPoweroff)
		for i, k := range d.Disks {
			row(fmt.Sprintf("disk %d", i), diskSource(&k)+fmt.Sprintf("; %d reads, %d writes", v.Disks[i].Reads, v.Disks[i].Writes))
		}
		if c := d.CloudInit; c != nil {
			row("cloud-init", strings.Join(append([]string{"a disk behind these, for " + cmp.Or(c.Hostname, "the guest")}, c.Address...), ", "))
		}
		for i, c := range d.CDROMs {
			row(fmt.Sprintf("cdrom %d", i), bundle.CDROM(c).Source())
		}
		for i, n := range d.NICs {
			t := v.NICs[i]
			row(fmt.Sprintf("nic %d", i), fmt.Sprintf("network %s, %s%s; %d frames sent, %d received, %d dropped", n.Network, t.MAC, nicOptions(&n), t.Sent, t.Received, t.Dropped))
		}
		row("cpu time", fmt.Sprintf("%.3gs in the guest, %.3gs for it", v.CPU.Guest, v.CPU.Host))
		for _, kind := range slices.Sorted(maps.Keys(v.CPU.Exits)) {
			row("exits "+kind, v.CPU.Exits[kind])
		}
	})
	if err != nil || r.output != "table" || v.Report == "" {
		return err
	}
	for line := range strings.Lines(v.Report) {
		fmt.Fprintln(cmd.OutOrStdout(), strings.TrimRight(oneLine(line), " "))
	}
	return nil
}

// unlessVirtio names a disk's bus or a NIC's model, behind a comma, if it is not the default.
func unlessVirtio(kind string) string {
	if kind == "" || kind == "virtio" {
		return ""
	}
	return ", " + kind
}

// nicOptions names what a NIC has other than by default, each behind a comma.
func nicOptions(n *v1.DefinedNIC) string {
	text := unlessVirtio(n.Model)
	if n.VLAN != 0 {
		text += fmt.Sprint(", VLAN ", n.VLAN)
	}
	if n.Isolated {
		text += ", isolated"
	}
	if len(n.Addresses) > 0 {
		text += ", only " + strings.Join(n.Addresses, " ")
	}
	if n.Rate != 0 {
		text += ", at most " + size(n.Rate) + "/s"
	}
	return text
}

// diskSource describes a disk's backend.
func diskSource(d *v1.DefinedDisk) string {
	text := size(d.RAM) + " in RAM"
	for _, s := range []struct{ kind, name string }{{"image", d.Image}, {"device", d.Device}, {"volume", d.Volume}, {"unit", d.SAN}} {
		if s.name != "" {
			text = s.kind + " " + s.name
		}
	}
	text += unlessVirtio(d.Bus)
	if d.ReadOnly {
		text += ", read-only"
	}
	return text
}
