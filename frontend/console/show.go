package console

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"ringo/api/bundle"
	"ringo/control/load"
	"ringo/hv"
	"ringo/node/vm"
)

// listVMs is "vm list".
func listVMs(_ context.Context, k *Console, _ []string) (result, error) {
	vms := k.cfg.Node.VMs.List()
	if len(vms) == 0 {
		return result{text: "this node has no VMs\n"}, nil
	}
	text := table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "NAME\tSTATE\tVCPUS\tMEMORY\tUPTIME\tREMARK")
		for _, v := range vms {
			d, s := v.Definition(), v.Status()
			fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\t%s\n",
				d.Name, s.State, d.VCPUs, size(d.Memory), uptime(s), cmp.Or(remark(s), v.Waiting()))
		}
	})
	return result{text: text}, nil
}

// table lines up columns.
func table(f func(*tabwriter.Writer)) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	f(w)
	_ = w.Flush() // a strings.Builder takes everything
	lines := strings.Split(b.String(), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return strings.Join(lines, "\n")
}

// remark returns why a VM is stopped, whether it will restart, and which resources it still holds.
func remark(s vm.Status) string {
	var all []string
	if r := s.Reason.String(); r != "" && s.State != hv.StateRunning {
		all = append(all, r)
	}
	if !s.RestartAt.IsZero() {
		all = append(all, "starts again in "+seconds(time.Until(s.RestartAt)))
	}
	if s.Held > 0 {
		all = append(all, size(s.Held)+" still held by a run that did not stop in time")
	}
	return strings.Join(all, "; ")
}

// uptime is how long a VM has been running.
func uptime(s vm.Status) string {
	if !isOn(s) {
		return "-"
	}
	return seconds(s.Uptime)
}

// isOn reports whether the VM is running or paused.
func isOn(s vm.Status) bool { return s.State == hv.StateRunning || s.State == hv.StatePaused }

// seconds is a duration in whole seconds.
func seconds(d time.Duration) string { return d.Round(time.Second).String() }

// size formats a number of bytes.
func size(n uint64) string { return bundle.FormatSize(n) }

// showVM is "vm show".
func showVM(_ *Console, v *vm.VM) string {
	d, s := v.Definition(), v.Status()
	text := table(func(w *tabwriter.Writer) {
		line := func(key, format string, args ...any) {
			fmt.Fprintf(w, "%s\t%s\n", key, fmt.Sprintf(format, args...))
		}
		line("name", "%s", d.Name)
		line("state", "%s", strings.TrimSuffix(s.State.String()+", "+v.Waiting(), ", "))
		line("uptime", "%s", uptime(s))
		line("last end", "%s", orNone(remark(s)))
		line("starts", "%d", s.Starts)
		line("machine", "%s", d.Machine)
		line("memory", "%s", size(d.Memory))
		if d.Dynamic() {
			line("memory-min", "%s", size(d.MinMemory()))
			line("memory-max", "%s", size(d.MaxMemory()))
			line("memory-buffer", "%d%%", d.MemoryBuffer)
			line("memory-weight", "%d", d.MemoryWeight)
			line("memory-group", "%s", orNone(d.MemoryGroup))
			memoryFacts(w).DynamicMemory(load.DynamicMemory(v))
		}
		line("vcpus", "%d", d.VCPUs)
		line("cpu-weight", "%d", d.CPUWeight)
		line("cpu-cap", "%s", limit(d.CPUCap))
		if d.Firmware != "" {
			line("firmware", "%s", d.Firmware)
			line("secure-boot", "%v", d.SecureBoot)
			line("boot-order", "%s", cmp.Or(strings.Join(d.BootOrder, ", "), "disk, cdrom"))
			line("uuid", "%s", orNone(d.UUID))
		} else {
			line("kernel", "%s (boot-protocol %s)", cmp.Or(d.Kernel, "installed on disk 0"), d.BootProtocol)
			line("initrd", "%s", orNone(d.Initrd))
			line("cmdline", "%s", orNone(d.Cmdline))
		}
		for _, m := range d.Modules {
			line("module", "%s", strings.TrimSpace(m.File+" "+m.Cmdline))
		}
		line("autostart", "%s", autostart(d))
		line("on-crash", "%s", d.OnCrash)
		line("on-poweroff", "%s", d.OnPoweroff)
		line("scrollback", "%s", size(d.Console.Scrollback))
		line("clock", "%s", d.Clock)
		if d.ClockPause != bundle.ClockCatchUp {
			line("clock-pause", "%s", d.ClockPause)
		}
		if b := d.CPUID.Baseline; b != "" && b != bundle.BaselineHost {
			line("cpuid baseline", "%s", b)
		}
		line("cpuid hidden", "%s", orNone(strings.Join(d.CPUID.Hide, ", ")))
		if d.Vsock {
			line("vsock", "%v", d.Vsock)
		}
		line("debug-exit", "%v", d.DebugExit)
		showDevices(v, line)
	})
	if s.State == hv.StateCrashed && s.Reason.Report != nil {
		text += s.Reason.Report.String()
	}
	return text
}

func orNone(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// limit is the cap on CPU time.
func limit(percent int) string {
	if percent == 0 {
		return "-"
	}
	return fmt.Sprintf("%d %% of one CPU", percent)
}

func autostart(d *bundle.VM) string {
	if !d.Autostart {
		return "no"
	}
	return fmt.Sprintf("yes, order %d, delay %s", d.StartOrder, d.StartDelay)
}
