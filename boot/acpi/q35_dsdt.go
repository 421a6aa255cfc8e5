package acpi

import (
	"fmt"
	"slices"

	"ringo/boot/acpi/aml"
	"ringo/boot/layout"
	"ringo/memory"
)

// Values of Notify.
const (
	notifyDeviceCheck  = 1
	notifyEjectRequest = 3
	notifyChanged      = 0x80
)

// dsdt makes the DSDT of a Q35.
func (q *Q35) dsdt() ([]byte, error) {
	devices := []aml.Term{q.root(), q.board(), hpetDevice(), generationID()}
	devices = append(devices, q.processors()...)
	if q.TPM != nil {
		devices = append(devices, q.TPM.device())
	}
	event := func(gpe int, body aml.Term) aml.Term { return aml.Method(fmt.Sprintf("_E%02X", gpe), 0, body) }
	events := []aml.Term{
		event(layout.HotplugGPE, aml.Ref(`\_SB.PCI0.SCAN`)),
		event(layout.GenerationIDGPE, aml.Notify(`\_SB.VGEN`, notifyChanged)),
	}
	if q.MaxVCPUs != 0 {
		events = append(events, event(layout.CPUHotplugGPE, aml.Ref(`\_SB.CSCN`)))
	}
	return table("DSDT", dsdtRevision,
		// The system says by _PIC whether it uses the I/O APIC.
		[]byte(aml.Name("APIC", aml.Integer(0))),
		[]byte(aml.Method("_PIC", 1, aml.Store(aml.Arg(0), aml.Ref("APIC")))),
		[]byte(aml.Scope(`\_SB`, devices...)),
		[]byte(aml.Scope(`\_GPE`, events...)),
		[]byte(sleepState5()))
}

// root is the root complex with all that is on its bus.
func (q *Q35) root() aml.Term {
	const afterConfigPorts = layout.PCIPort + 8
	windows := []aml.Resource{
		aml.BusNumbers(0, max(q.PCI.LastBus, q.PCI.Bridges)),
		aml.IO(layout.PCIPort, 8),
		aml.WindowIO(0, layout.PCIPort-1),
		aml.WindowIO(afterConfigPorts, 0xFFFF),
		aml.Window32(uint32(layout.VGABase), layout.VGASize),
	}
	for _, w := range [][2]memory.GPA{{layout.Q35HoleStart, q.ECAM}, {q.ECAM + layout.Q35ECAMSize, layout.Q35PCIEnd}} {
		if w[0] < w[1] {
			windows = append(windows, aml.Window32(uint32(w[0]), uint32(w[1]-w[0])))
		}
	}
	if high := q.PCI.High; high.Size != 0 {
		windows = append(windows, aml.Window64(uint64(high.Start), high.Size))
	}
	body := append(rootNames(windows),
		aml.Name("PRTA", q.PCI.routes(apicInput)),
		aml.Name("PRTP", q.PCI.routes(func(line int) int { return int(layout.Q35PCIIRQ[line]) })),
		aml.Method("_PRT", 0, aml.If(aml.Ref(`\APIC`), aml.Return(aml.Ref("PRTA"))), aml.Return(aml.Ref("PRTP"))),
		capabilities(),
		lpcBridge(q.COM2),
	)
	return aml.Device("PCI0", slices.Concat(body, q.hotplugSlots(), q.bridges())...)
}

// capabilities is _OSC, by which the system asks for control of features of PCI Express (PCI
// Firmware Specification 3.3, section 4.5). It gets all but hot-plug, which ACPI does here.
func capabilities() aml.Term {
	const (
		hostBridge                   = "33db4d5b-1ff7-401c-9657-7441c03dd766"
		unknownUUID, unknownRevision = 1 << 2, 1 << 3
		masked                       = 1 << 4
		granted                      = 0x1C // PME, AER and the capability structure
	)
	status, control := aml.Ref("CDW1"), aml.Ref("CDW3")
	report := func(bit uint64) aml.Term { return aml.Store(aml.Or(status, aml.Integer(bit)), status) }
	return aml.Serialized("_OSC", 4,
		aml.DWordField(aml.Arg(3), 0, "CDW1"),
		aml.If(aml.NotEqual(aml.Arg(0), aml.UUID(hostBridge)), report(unknownUUID), aml.Return(aml.Arg(3))),
		aml.If(aml.NotEqual(aml.Arg(1), aml.Integer(1)), report(unknownRevision)),
		aml.DWordField(aml.Arg(3), 8, "CDW3"),
		aml.Store(aml.And(control, aml.Integer(granted)), aml.Local(0)),
		aml.If(aml.NotEqual(control, aml.Local(0)), report(masked)),
		aml.Store(aml.Local(0), control),
		aml.Return(aml.Arg(3)),
	)
}

// lpcBridge has the ISA devices.
func lpcBridge(com2 bool) aml.Term {
	const hidden = staPresent &^ 4 // no system has a driver for it
	return aml.Device("LPC",
		aml.Name("_ADR", aml.Integer(layout.LPCSlot<<16)),
		pic(), pit(), rtc(), serialPorts(com2),
		aml.Device("KBD",
			aml.Name("_HID", aml.EISAID("PNP0303")),
			aml.Name("_CRS", aml.Resources(aml.IO(layout.KeyboardDataPort, 1), aml.IO(layout.KeyboardCommandPort, 1), aml.IRQ(layout.KeyboardIRQ)))),
		aml.Device("MOU",
			aml.Name("_HID", aml.EISAID("PNP0F13")),
			aml.Name("_CRS", aml.Resources(aml.IRQ(layout.MouseIRQ)))),
		aml.Device("FWCF",
			aml.Name("_HID", aml.String("QEMU0002")),
			aml.Name("_STA", aml.Integer(hidden)),
			aml.Name("_CRS", aml.Resources(aml.IO(layout.FWConfigPort, layout.FWConfigSize)))),
		aml.Device("PMIO",
			aml.Name("_HID", aml.EISAID("PNP0C02")),
			aml.Name("_UID", aml.Integer(1)),
			aml.Name("_CRS", aml.Resources(
				aml.IO(layout.DebugExitPort, 4), aml.IO(layout.ELCRPort, 2), aml.IO(layout.PMBase, layout.PMSize),
				aml.IO(layout.GPEPort, layout.GPESize), aml.IO(layout.HotplugPort, layout.HotplugSize)))),
	)
}

// board reserves the memory that belongs to no other device. Systems use ECAM only if it is here.
func (q *Q35) board() aml.Term {
	return aml.Device("MBRD",
		aml.Name("_HID", aml.EISAID("PNP0C02")),
		aml.Name("_UID", aml.Integer(0)),
		aml.Name("_CRS", aml.Resources(
			aml.Memory32(uint32(q.ECAM), layout.Q35ECAMSize),
			aml.Memory32(uint32(layout.IOAPICBase), layout.IOAPICSize),
			aml.Memory32(uint32(layout.DebugWindowBase), layout.DebugWindowSize),
			aml.Memory32(uint32(layout.LAPICBase), layout.LAPICSize))),
	)
}

func hpetDevice() aml.Term {
	const registers = 0x400
	return aml.Device("HPET",
		aml.Name("_HID", aml.EISAID("PNP0103")),
		aml.Name("_UID", aml.Integer(0)),
		aml.Name("_CRS", aml.Resources(aml.Memory32(uint32(layout.HPETBase), registers))),
	)
}

// generationID is the device of Microsoft's "Virtual Machine Generation ID".
func generationID() aml.Term {
	return aml.Device("VGEN",
		aml.Name("_HID", aml.String("RNGO0001")),
		aml.Name("_CID", aml.String("VM_Gen_Counter")),
		aml.Name("_DDN", aml.String("VM_Gen_Counter")),
		aml.Method("ADDR", 0, aml.Return(aml.Package(aml.Integer(uint64(layout.GenerationIDBase)), aml.Integer(0)))),
	)
}
