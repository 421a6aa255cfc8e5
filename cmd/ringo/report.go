package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/drivers/inventory"
	"ringo/drivers/pci"
	"ringo/drivers/screen"
	"ringo/drivers/uart"
	"ringo/drivers/watchdog"
	"ringo/internal/release"
	"ringo/network/ether"
	"ringo/nucleus"
	"ringo/nucleus/reg"
	"ringo/vcpu"
)

// reportVersion changes when a program that reads reports would have to change.
const reportVersion = 1

// report is the hardware report for support (docs/reference/hardware.md). It contains nothing that
// identifies the machine or its workloads.
type report struct {
	words    []string // of the command line
	problems []error  // with them
	backend  vcpu.Backend
	why      error // there is no backend
	machine  *hardware
	power    *power
	silent   error // devices that cannot be used
	refused  bool  // the bundle is

	printed *inventory.Text // while the machine starts, if that is wanted
}

// text is the whole report.
func (r *report) text() string {
	var s strings.Builder
	t := inventory.NewText(&s)
	r.begin(t)
	inventory.Devices(t, r.machine.presentDevices())
	r.machine.plugged.write(t)
	t.Section("ACPI contents")
	inventory.ACPIContents(t, nucleus.ACPITables())
	r.end(t)
	return s.String()
}

// print prints the report during boot, before each step, so that the last lines show where a boot
// hangs.
func (r *report) print() {
	r.printed = inventory.NewText(startOutput())
	r.begin(r.printed)
	inventory.Devices(r.printed, pci.Scan(pci.Host()))
	r.printed.Section("starting")
}

// printStep names the next step, if the report is being printed.
func (r *report) printStep(what, with string) {
	if r.printed != nil {
		r.printed.Line(what, "%s", with)
	}
}

// printEnd prints the results.
func (r *report) printEnd() {
	if r.printed != nil {
		r.end(r.printed)
	}
}

// begin writes the part known before any driver starts, up to the heading of the device list.
func (r *report) begin(t *inventory.Text) {
	t.Title("Ringo report %d", reportVersion)
	t.Line("Ringo", "%s", release.Version())
	t.Line("options", "%s", cmp.Or(strings.Join(publicOptions(r.words), " "), "none"))
	t.Line("up", "%d ms since the boot loader", milliseconds(nucleus.SinceEntry(), nucleus.TSCFrequency()))
	t.Line("bundle", "%d KiB", len(openedBoot().Passed)>>10)

	t.Section("machine")
	inventory.Machine(t, nucleus.SMBIOS())
	t.Line("started by", "%s", choose(nucleus.BootedByUEFI(), "UEFI", "BIOS"))

	t.Section("processor")
	p := inventory.Processor{CPUID: reg.CPUID, MSR: nucleus.ReadMSRSafe}
	t.Line("name", "%s", brand())
	p.Identity(t)
	code := runningMicrocode()
	t.Line("microcode", "%s", strings.TrimSuffix(code.Revision+", "+code.Note, ", "))
	t.Line("CPUs", "%d of %d that the firmware names", nucleus.CPUs(), nucleus.NamedCPUs())
	t.Line("threads", "%s", choose(nucleus.SharesCores(), "CPUs share cores", "one CPU for each core"))
	t.Line("CPUs for VMs", "%d", nucleus.GuestCPUs())
	p.Virtualization(t)
	p.Leaves(t)

	t.Section("memory")
	m := nucleus.Memory()
	t.Line("all", "%d MiB, %d MiB free", m.Total>>20, m.Free>>20)
	for i, n := range nucleus.Nodes() {
		t.Line(fmt.Sprintf("NUMA node %d", i), "%d MiB, CPUs %s, distances %s", n.Memory>>20, numbers(n.CPUs), numbers(n.Distance))
	}
	inventory.MemoryMap(t, firmwareMap())

	t.Section("ACPI")
	inventory.ACPITables(t, nucleus.ACPITables())

	r.clocks(t)

	t.Section("PCI")
}

// clocks writes the clock and interrupt sources.
func (r *report) clocks(t *inventory.Text) {
	t.Section("clock and interrupts")
	t.Line("clock", "%s", nucleus.Clock())
	t.Line("TSC", "%d kHz, measured by: %s", nucleus.TSCFrequency()/1000, nucleus.MeasuredBy())
	t.Line("timers", "%s", choose(nucleus.TSCDeadline(), "local APIC, TSC deadline", "local APIC, counting down"))
	t.Line("local APICs", "%s", choose(nucleus.X2APIC(), "x2APIC", "xAPIC"))
	pins(t)
	t.Line("serial port", "%s", serialPort())
	t.Line("screen", "%s", screen.About())
}

// milliseconds converts ticks, without overflow for years of them.
func milliseconds(ticks, hz uint64) uint64 { return ticks / (hz / 1000) }

// pins writes the I/O APICs.
func pins(t *inventory.Text) {
	all := nucleus.IOAPICs()
	var ids []int
	for id := range all {
		ids = append(ids, int(id))
	}
	slices.Sort(ids)
	for _, id := range ids {
		t.Line("I/O APIC", "number %d, %d pins", id, all[uint8(id)])
	}
	if ids == nil {
		t.Line("I/O APIC", "none: only devices with message-signalled interrupts work")
	}
}

// end writes the state of the devices and of the node.
func (r *report) end(t *inventory.Text) {
	t.Section("started")
	if r.backend != nil {
		c := r.backend.Caps()
		t.Line("VMs", "%s: %s; %d address space IDs, %d-bit guest-physical addresses", r.backend.Name(), strings.Join(c.Features, ", "), c.ASIDs, c.PhysAddrBits)
	}
	if k, ok := r.backend.(interface{ Mitigations() []string }); ok {
		t.Line("mitigations", "%s", cmp.Or(strings.Join(k.Mitigations(), "\n"), "none"))
	}
	r.power.write(t)
	h := r.machine
	t.Line("IOMMU", "%s", h.iommu)
	if h.pci != nil {
		used, limit := h.pci.Vectors()
		t.Line("passthrough", "%d interrupt vectors in use, of %d", used, limit)
	}
	if h.watchdog != nil {
		t.Line("watchdog", "%s%s", h.watchdog.Name, choose(h.watchdog.Fired, ", which has ended the last start", ""))
	} else {
		t.Line("watchdog", "none")
	}
	for _, d := range h.firstDisks() {
		i := d.Info()
		t.Line("disk "+d.Name, "%q, %d MiB, sectors of %d bytes, driver %s, at %v", i.Model, i.Size>>20, i.Sector, d.Driver, d.Device.Address)
	}
	for _, c := range h.nics {
		t.Line("NIC "+c.Name, "address %s, link %s, driver %s, at %v", oui(c.MAC), choose(c.Up(), "up", "down"), c.Driver, c.Device.Address)
	}

	t.Section("failed")
	failures := r.failures()
	for _, f := range failures {
		t.Line("-", "%s", f)
	}
	if failures == nil {
		t.Line("-", "nothing")
	}
}

// failures lists the components that failed to start, with the cause.
func (r *report) failures() (all []string) {
	add := func(what string, err error) {
		if err != nil {
			all = append(all, what+err.Error())
		}
	}
	for _, p := range r.problems {
		add("", p)
	}
	add("VMs cannot run: ", r.why)
	for _, err := range parts(r.silent) {
		add("", err)
	}
	if r.refused {
		all = append(all, "the bundle is refused; the log has the reason")
	}
	if !errors.Is(r.machine.noWatchdog, watchdog.ErrNone) {
		add("", r.machine.noWatchdog)
	}
	return all
}

// parts takes joined errors apart.
func parts(err error) (all []error) {
	if err == nil {
		return nil
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, e := range joined.Unwrap() {
			all = append(all, parts(e)...)
		}
		return all
	}
	return []error{err}
}

func firmwareMap() (all []inventory.Memory) {
	for _, r := range nucleus.FirmwareMap() {
		all = append(all, inventory.Memory{From: uint64(r.From), To: uint64(r.To), Kind: r.Kind})
	}
	return all
}

// oui returns the vendor part of a MAC address.
func oui(m ether.MAC) string { return m.String()[:8] + ":..." }

func serialPort() string {
	p := nucleus.Console()
	switch {
	case p.Base == 0:
		return "not wanted"
	case !uart.Present(p.Base):
		return fmt.Sprintf("none answers at %x", p.Base)
	}
	return fmt.Sprintf("16550A at %x, interrupt %d", p.Base, p.IRQ)
}

func numbers(all []int) string { return strings.Trim(fmt.Sprint(all), "[]") }

func choose(first bool, a, b string) string {
	if first {
		return a
	}
	return b
}
