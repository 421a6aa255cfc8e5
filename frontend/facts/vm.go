package facts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/internal/plural"
)

// Style selects the format of the few values that ringoctl and the console print differently.
// Scripts parse them, so each front end keeps its own.
type Style int

// The styles.
const (
	Ringoctl Style = iota
	Console
)

// pick returns the text for the style.
func (s Style) pick(ringoctl, console string) string {
	if s == Console {
		return console
	}
	return ringoctl
}

// vmWriter writes the rows of "vm show".
type vmWriter struct {
	Writer
	style Style
	lost  bool // the VM's node does not answer, so there are no counters
}

// VM describes the state, the definition and the devices of a VM.
func (w Writer) VM(v *v1.VMDetails, style Style) {
	x := vmWriter{w, style, v.State == v1.StateUnknown}
	x.state(v)
	x.faultTolerance(&v.VM)
	x.guest(v.Guest)
	x.resources(&v.VM)
	x.boot(&v.Definition)
	if missing := v.MissingCertificates; len(missing) > 0 {
		x.value("certificates", "Secure Boot lacks "+strings.Join(missing, ", ")+"; see ringoctl vm enroll-certificates")
	}
	x.options(&v.Definition)
	x.devices(v)
}

// CPUTime describes a VM's CPU time and its exits by reason.
func (w Writer) CPUTime(t *v1.CPUTime) {
	w.row("cpu time", fmt.Sprintf("%.3gs in the guest, %.3gs for it", t.Guest, t.Host))
	for _, kind := range slices.Sorted(maps.Keys(t.Exits)) {
		w.row("exits "+kind, fmt.Sprint(t.Exits[kind]))
	}
	if t.ReflectedExits+t.ShadowFaults > 0 {
		w.row("inner guests", fmt.Sprintf("%d reflected exits, %d shadow faults", t.ReflectedExits, t.ShadowFaults))
	}
}

// value writes a row, with a dash for an empty value.
func (w vmWriter) value(label string, value any) { w.Row(label, cmp.Or(fmt.Sprint(value), "-")) }

// size formats a configured size, which the console does not round.
func (w vmWriter) size(n uint64) string { return w.style.pick(w.Size(n), bundle.FormatSize(n)) }

// counted returns a text that has counters, unless they are not known.
func (w vmWriter) counted(text string) string {
	if w.lost {
		return ""
	}
	return text
}

func (w vmWriter) state(details *v1.VMDetails) {
	v := &details.VM
	w.value("name", v.Name)
	w.row("id", w.style.pick(v.ID, ""))
	w.row("folder", v.Latest().Folder)
	w.row("tags", strings.Join(v.Latest().Tags, ", "))
	for line := range strings.Lines(v.Latest().Notes) {
		w.value("notes", strings.TrimSpace(line))
	}
	status := v.CurrentStatus()
	state, end := join(", ", status.State, status.Reason), ""
	if status.State == v1.StatusStopped || status.State == v1.StatusCrashed { // the reason has a row of its own
		state, end = status.State, v.Reason
	}
	w.value("state", state)
	w.row("node", v.Node)
	if len(details.AlsoOn) > 0 {
		w.value("also on", strings.Join(details.AlsoOn, ", ")+": another VM of this name; choose a node with --on")
	}
	w.row("unrecoverable", details.Unrecoverable)
	w.value("ha", HA(v))
	w.value("uptime", Uptime(v))
	w.value("last end", join("; ", end, afterEnd(v, w.style, w.size)))
	w.value("starts", w.counted(fmt.Sprint(v.Starts)))
	if !v.LastBackup.IsZero() {
		const format = "2006-01-02 15:04:05 MST"
		made, verified := v.LastBackup.UTC().Format(format), "never"
		if v.BackupDamaged {
			made += ", damaged"
		}
		if !v.LastVerified.IsZero() {
			verified = fmt.Sprintf("%s, %d %% of the data read back", v.LastVerified.UTC().Format(format), v.VerifiedPercent)
		}
		w.value("last backup", made)
		w.value("last verified", verified)
	}
	for _, change := range v.Pending {
		w.value("pending", Pending(change))
	}
	if addresses := Addresses(v); v.Definition.Agent || len(addresses) > 0 {
		w.value("addresses", strings.Join(addresses, ", "))
	}
}

// HA says with "yes" or "no" whether a VM is an HA VM.
func HA(v *v1.VM) string { return yesOrNo(v.Protected) }

// Addresses returns the IP addresses that a guest's agent reports, or else those that it uses on NAT networks.
func Addresses(v *v1.VM) []string {
	if len(v.Addresses) > 0 {
		return v.Addresses
	}
	return v.Leased
}

func (w vmWriter) resources(v *v1.VM) {
	d := &v.Definition
	w.value("machine", d.Machine)
	w.value("memory", w.size(d.Memory)+w.style.pick(w.counted(", "+w.Size(v.Load.Memory)+" in use"), ""))
	if least, most := cmp.Or(d.MemoryMin, d.Memory), cmp.Or(d.MemoryMax, d.Memory); least < most {
		w.value("memory-min", w.size(least))
		w.value("memory-max", w.size(most))
		w.row("memory-hot-add", d.MemoryHotAdd)
		w.value("memory-buffer", fmt.Sprint(*cmp.Or(d.MemoryBuffer, new(bundle.DefaultMemoryBuffer)), "%"))
		w.value("memory-weight", cmp.Or(d.MemoryWeight, bundle.DefaultMemoryWeight))
		w.value("memory-group", d.MemoryGroup)
	}
	w.DynamicMemory(v.Load.Dynamic)
	w.value("vcpus", d.VCPUs)
	if d.VCPUsMax != 0 {
		w.value("vcpus-max", d.VCPUsMax)
	}
	if n := d.CoresPerSocket; n != 0 {
		w.value("cores-per-socket", fmt.Sprintf("%d, in %s", n, plural.Of((d.VCPUs+n-1)/n, "socket")))
	}
	w.value("cpu-weight", d.CPUWeight)
	limit := ""
	if d.CPUCap != 0 {
		limit = fmt.Sprintf("%d %% of one CPU", d.CPUCap)
	}
	w.value("cpu-cap", limit)
	if d.CPUReservation != 0 {
		w.value("cpu-reservation", fmt.Sprintf("%d %% of one CPU", d.CPUReservation))
	}
	if d.CPUPins != "" {
		w.value("cpu-pins", d.CPUPins)
	}
	if d.SecondSerialPort {
		w.value("second-serial-port", "yes")
	}
	if d.Nested {
		w.value("nested", "yes")
	}
}

func (w vmWriter) boot(d *v1.Definition) {
	if d.Firmware != "" {
		w.value("firmware", d.Firmware)
		w.value("secure-boot", w.style.pick(yesOrNo(d.SecureBoot), fmt.Sprint(d.SecureBoot)))
		if d.TPM != nil {
			w.value("tpm", w.style.pick(yesOrNo(*d.TPM), fmt.Sprint(*d.TPM)))
		}
		w.value("boot-order", cmp.Or(strings.Join(d.BootOrder, ", "), "disk, cdrom"))
		w.value("uuid", d.UUID)
	} else {
		w.value("kernel", cmp.Or(d.Kernel, "installed on disk 0")+w.style.pick("", " (boot-protocol "+d.BootProtocol+")"))
		w.value("initrd", d.Initrd)
		w.value("cmdline", d.Cmdline)
	}
	for _, m := range d.Modules {
		w.value("module", strings.TrimSpace(m.File+" "+m.Cmdline))
	}
	autostart := yesOrNo(d.Autostart)
	if d.Autostart && w.style == Console {
		autostart += fmt.Sprintf(", order %d, delay %s", d.StartOrder, duration(d.StartDelay))
	}
	w.value("autostart", autostart)
	w.value("on-crash", d.OnCrash)
	w.value("on-poweroff", d.OnPoweroff)
	w.row("watchdog", d.Watchdog)
	w.row("shutdown-timeout", d.ShutdownTimeout)
	w.row("keyboard", d.Keyboard)
	if d.DeleteProtection {
		w.value("delete-protection", "yes")
	}
}

func (w vmWriter) options(d *v1.Definition) {
	w.value("scrollback", w.size(d.Console.Scrollback))
	w.value("clock", d.Clock)
	if d.ClockPause != string(bundle.ClockCatchUp) {
		w.row("clock-pause", d.ClockPause)
	}
	if d.CPUID.Baseline != bundle.BaselineHost {
		w.row("cpuid baseline", d.CPUID.Baseline)
	}
	w.value("cpuid hidden", strings.Join(d.CPUID.Hide, ", "))
	if d.Vsock {
		w.value("vsock", d.Vsock)
	}
	w.value("debug-exit", d.DebugExit)
}

func (w vmWriter) devices(v *v1.VMDetails) {
	d := &v.Definition
	for i, k := range d.Disks {
		t := v.Disks[i]
		w.value(fmt.Sprint("disk ", i), w.disk(&k)+w.counted(fmt.Sprintf("; %d reads, %d writes", t.Reads, t.Writes)))
		w.row("  serial", k.Serial)
		w.row("  wwn", k.WWN)
		if t.Failed+t.Retried > 0 {
			w.row("  errors", fmt.Sprintf("%d failed requests, %d retries of held ones; last: %s", t.Failed, t.Retried, t.LastError))
		}
	}
	if c := d.CloudInit; c != nil {
		w.value("cloud-init", join(", ", "seed disk for "+cmp.Or(c.Hostname, "the guest"), strings.Join(c.Address, ", ")))
	}
	for i, c := range d.CDROMs {
		w.value(fmt.Sprint("cdrom ", i), bundle.CDROM(c).Source())
	}
	if d.Unattend != "" {
		w.value("unattend", "an answer file in one more CD drive")
	}
	for i, n := range d.NICs {
		t := v.NICs[i]
		traffic := fmt.Sprintf("; %d frames sent, %d received, %d dropped%s", t.Sent, t.Received, t.Dropped, reasons(t.Drops))
		w.value(fmt.Sprint("nic ", i), w.nic(&n, cmp.Or(t.MAC, n.MAC))+w.counted(traffic))
		w.row("  name", n.Name)
		if f := t.Firewall; f != nil {
			w.row("  firewall", fmt.Sprintf("%s; %d of %d connections; dropped: %d denied, %d without a connection, %d invalid, %d by a full table",
				strings.Join(f.Groups, ", "), f.Connections, f.Limit, f.Denied, f.NoConnection, f.Invalid, f.TableFull))
		} else if len(n.Firewall) > 0 { // no node has the VM
			w.row("  firewall", strings.Join(n.Firewall, ", "))
		}
	}
	for i, p := range d.PCI {
		w.value(fmt.Sprint("pci ", i), assignedPCI(p))
	}
	for i, u := range d.USB {
		w.value(fmt.Sprint("usb ", i), bundle.AssignedUSB(u).String())
	}
}

// guest describes what the guest agent reports.
func (w vmWriter) guest(g *v1.Guest) {
	if g == nil {
		return
	}
	w.row("guest os", g.OS)
	w.row("guest kernel", g.Kernel)
	for _, f := range g.FileSystems {
		w.value("file system", fmt.Sprintf("%s (%s): %s free of %s", f.Path, f.Type, w.Size(f.Free), w.Size(f.Size)))
	}
}

// disk describes a disk's backend and its non-default options.
func (w vmWriter) disk(d *v1.DefinedDisk) string {
	text := w.size(d.RAM) + " in RAM"
	if d.RAM == 0 {
		text = (&bundle.Disk{Image: d.Image, Device: d.Device, Volume: d.Volume, SAN: d.SAN, Backup: d.Backup}).Source()
	}
	text = join(", ", text, unlessVirtio(d.Bus))
	if d.SCSIID != "" {
		text += fmt.Sprintf(" %s in slot %d", d.SCSIID, d.Slot)
	}
	if d.ReadOnly {
		text += ", read-only"
	}
	if d.Snapshot != nil && !*d.Snapshot {
		text += ", not in snapshots"
	}
	return text
}

// nic describes a NIC's network, its address and its non-default options.
func (w vmWriter) nic(n *v1.DefinedNIC, mac string) string {
	text := join(", ", "network "+n.Network, mac, unlessVirtio(n.Model))
	if n.VLAN != 0 {
		text += fmt.Sprint(", VLAN ", n.VLAN)
	}
	if n.Trunk != "" {
		text += ", trunk " + n.Trunk
	}
	if len(n.ExtraMACs) > 0 {
		text += ", extra MACs " + strings.Join(n.ExtraMACs, " ")
	}
	if n.Promiscuous {
		text += ", promiscuous"
	}
	if n.NetworkControl {
		text += ", network control"
	}
	if n.Disconnected {
		text += ", disconnected"
	}
	if n.Isolated {
		text += ", isolated"
	}
	if len(n.Addresses) > 0 {
		text += ", only " + strings.Join(n.Addresses, " ")
	}
	if n.Rate != 0 {
		text += ", at most " + w.size(n.Rate) + "/s"
	}
	return text
}

// Uptime returns how long a VM has been running or paused, or "" if it is off.
func Uptime(v *v1.VM) string {
	if v.State != v1.StateRunning && v.State != v1.StatePaused {
		return ""
	}
	return duration(v.Uptime).Round(time.Second).String()
}

// Remark returns the reason of a VM's status, when it restarts, and how much memory it still holds.
func Remark(v *v1.VM, style Style, size func(uint64) string) string {
	return join("; ", v.CurrentStatus().Reason, afterEnd(v, style, size))
}

// afterEnd returns when a VM restarts, and how much memory it still holds.
func afterEnd(v *v1.VM, style Style, size func(uint64) string) string {
	var restart, held string
	if at := v.RestartAt; at != nil {
		restart = "starts again " + style.pick("at "+at.Local().Format(time.TimeOnly), "in "+time.Until(*at).Round(time.Second).String())
	}
	if v.Held > 0 {
		held = size(v.Held) + " still held by a run that did not stop in time"
	}
	return join("; ", restart, held)
}

// Pending describes a change that is not in effect yet.
func Pending(c v1.PendingChange) string {
	return fmt.Sprintf("%s: %s -> %s (%s)", c.Key, cmp.Or(c.Old, "none"), cmp.Or(c.New, "none"), cmp.Or(c.Reason, "at the next start"))
}

// unlessVirtio returns a disk's bus or a NIC's model, or "" for the default.
func unlessVirtio(kind string) string {
	if kind == "virtio" {
		return ""
	}
	return kind
}

// join joins the parts that are not empty.
func join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), separator)
}

func duration(seconds float64) time.Duration {
	return time.Duration(seconds * float64(time.Second)).Round(time.Microsecond)
}

func yesOrNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
