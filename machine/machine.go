package machine

import (
	"io"
	"slices"

	"ringo/boot/layout"
	"ringo/devices"
	"ringo/devices/dma"
	"ringo/devices/hyperv"
	"ringo/devices/kvmclock"
	"ringo/devices/pci"
	"ringo/devices/tpm"
	"ringo/devices/vga"
	"ringo/devices/virtio/balloon"
	"ringo/devices/virtio/mem"
	"ringo/devices/virtio/serial"
	"ringo/devices/virtio/vsock"
	"ringo/devices/vmgenid"
	"ringo/machine/nvram"
	"ringo/machine/output"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/vcpu"
	"ringo/vcpu/apic"
)

// Config describes a machine, and the services that it needs from its VM.
type Config struct {
	Version Version
	Name    string
	Options
	// HotAdd is how many bytes virtio-mem can add in Layout.Hotplug; 0 leaves the device out.
	HotAdd uint64
	// StableTSC is hyperv.Config.StableTSC.
	StableTSC bool

	// BootOnce changes how firmware boots, until the first reset.
	BootOnce BootOnce
	// OpenFirmware reads a file of boot/firmware.
	OpenFirmware func(name string) (io.Reader, error)
	// NVRAM is the state kept from the last run. NVRAMChanged is called when Machine.NVRAM may have
	// changed, possibly thousands of times in a row; it must not block.
	NVRAM        nvram.Record
	NVRAMChanged func()
	// CommitVariables, if set, is called when UEFI has added or deleted a variable; it must not block.
	CommitVariables func()
	// StoreNVRAM makes Machine.NVRAM durable, and then calls done; it must not block. It and NewTPM are
	// needed only with a TPM.
	StoreNVRAM func(done func(error))
	NewTPM     func() tpm.Engine

	// Present is the initial number of vCPUs if more can be hot-added; else 0.
	Present int
	// OnEject is called when the guest has released a device; see RequestEjects. It must not block.
	OnEject func()

	// Backends belong to the caller, who closes them after the devices.
	Backends  *Backends
	Output    *output.Gate // in front of the disks and NICs, or nil
	DiskStall DiskStall    // or nil
	stalls    *sharedStall // New makes it of DiskStall

	PIO, MMIO *devices.Bus
	Clock     devices.Clock
	Layout    *layout.Layout
	Memory    *memory.Space
	Stage2    memory.Stage2 // the stage-2 table of Memory, for the BARs of assigned devices
	Areas     []*vcpu.Area  // the vCPUs' shared memory by number
	// AddressBits is the width of the guest's physical addresses.
	AddressBits uint
	TSC         func() uint64
	TSCHz       uint64
	APICHz      uint64 // of the local APICs' timers

	// Devices charge their heap to Budget, and Meter counts the CPU time that drivers' threads spend on
	// them. Either may be nil.
	Budget *budget.Account
	Meter  *devices.Meter
	// PollOffer, if set, is where devices offer busy queues to the vCPUs.
	PollOffer *dma.PollOffer

	// LINT0 is the bootstrap processor's input for the PIC, Deliver carries an
	// interrupt message to the local APICs and reports whether one has accepted it.
	LINT0   devices.Line
	Deliver func(apic.Message) bool
	// VMCALL and FlushTLBs are passed to hyperv.Enlightened.
	VMCALL    bool
	FlushTLBs func(set uint64)

	// Log receives the errors of guest drivers.
	Log func(format string, args ...any)
	// Failed ends the VM after a panic in a device that a driver or another VM called.
	Failed func(device string, reason any, stack []byte)
	// Print and PrintCOM2 receive the guest's output. PowerOff, Reset and Exit receive the guest's requests.
	// None of them may block; they are called from a vCPU or a timer in the middle of an access.
	Print, PrintCOM2 func([]byte)
	PowerOff, Reset  func()
	Exit             func(code uint32)
	WatchdogExpired  func()
}

// Machine is the hardware of one VM.
type Machine struct {
	cfg Config
	pc  pc
	pci *pci.Root // nil in a version without PCI
	// lastBus is 0, unless an assigned function has virtual ones.
	lastBus uint8

	// These are unused in a version without a Q35.
	q35        q35
	rom        rom
	input      *Input
	cdroms     cdroms // nil without CD drives
	generation *vmgenid.Device
	cpuCount   cpuCount
	hyperV     *hyperv.Interface
	display    *vga.VGA
	tpm        *tpm.Device

	serial  Serial
	vsock   *vsock.Vsock     // nil without
	balloon *balloon.Balloon // nil without
	mem     *mem.Mem         // nil without
	agent   *serial.Port     // nil without
	slots   slots
	all     []devices.Device // except those in slots

	onHalt []func(vcpu int)
}

// New makes the devices and puts them on the buses. After an error nothing is
// left to close.
func New(c Config) (*Machine, error) {
	c.stalls = &sharedStall{stall: c.DiskStall}
	m := &Machine{cfg: c}
	c.Backends.number()
	steps := []func() error{m.addPC}
	switch {
	case c.Version.Has(Q35):
		steps = append(steps, m.addQ35, m.addCPUCount, m.addNVRAM, m.addInput, m.addDisplay, m.addSATA, m.addSCSICDROMs, m.addVirtio)
	case c.Version.Has(PCI):
		steps = append(steps, m.addPCI, m.addVirtio)
	}
	steps = append(steps, m.addAssigned, m.addAssignedUSB)
	if c.Firmware.Kind != NoFirmware {
		steps = append(steps, m.addFirmware)
	}
	if c.HyperV {
		steps = append(steps, m.addHyperV)
	}
	if c.TPM {
		steps = append(steps, m.addTPM)
	}
	if c.Watchdog != NoWatchdog {
		steps = append(steps, m.addWatchdog)
	}
	for _, add := range steps {
		if err := add(); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// Devices returns all devices in the order of their start and of their saved state.
func (m *Machine) Devices() []devices.Device {
	s := &m.slots
	return slices.Concat(m.all[:s.nvmeAt], s.devices(true), m.all[s.nvmeAt:s.othersAt], s.devices(false), m.all[s.othersAt:])
}

// Serial returns the port to which the VM's console is connected.
func (m *Machine) Serial() Serial { return m.serial }

// COM2 returns the second serial port of a machine that has it.
func (m *Machine) COM2() Serial { return m.pc.com2 }

// Serial is the host side of a serial port or a virtio console.
type Serial interface {
	// Input queues p, and returns the number of bytes accepted. SetDrained sets the callback for when
	// there is room again.
	Input(p []byte) int
	SetDrained(f func())
}

// Vsock returns the node's side of the guest's sockets, or nil.
func (m *Machine) Vsock() *vsock.Vsock { return m.vsock }

// Agent returns the port for the guest agent, or nil.
func (m *Machine) Agent() *serial.Port { return m.agent }

// Balloon returns the balloon device; nil if the machine version has none.
func (m *Machine) Balloon() *balloon.Balloon { return m.balloon }

// Clock returns the paravirtual clock.
func (m *Machine) Clock() *kvmclock.Clock { return m.pc.clock }

// EOI tells the I/O APIC that a level-triggered interrupt has ended.
func (m *Machine) EOI(vector uint8) { m.pc.ioapic.EOI(vector) }

// Acknowledge runs the PIC's interrupt acknowledge cycle, and returns the vector.
func (m *Machine) Acknowledge() uint8 { return m.pc.pic.Ack() }

// PressPowerButton presses the ACPI power button.
func (m *Machine) PressPowerButton() { m.pc.pm.PressPowerButton() }

// PowerButtonEnabled reports whether the guest has enabled the power button.
func (m *Machine) PowerButtonEnabled() bool { return m.pc.pm.PowerButtonEnabled() }

// DebugReads counts the reads of the debug-exit port and window; 0 without them.
func (m *Machine) DebugReads() uint64 {
	if m.pc.exit == nil {
		return 0
	}
	return m.pc.exit.Count()
}
