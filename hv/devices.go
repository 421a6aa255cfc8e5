package hv

import (
	"fmt"

	"ringo/devices"
	"ringo/devices/hyperv"
	"ringo/machine"
	"ringo/memory"
	"ringo/vcpu"
	"ringo/vcpu/apic"
)

// addDevices builds the machine around the vCPUs.
func (b builder) addDevices() (err error) {
	cfg := &b.vm.cfg
	if b.files, err = cfg.files(); err != nil {
		return err
	}
	if cfg.Backends != nil {
		if b.backends, err = cfg.Backends(); err != nil {
			return err
		}
	}
	kept, err := b.vm.nvram.record()
	if err != nil {
		return err
	}
	b.addBudget()
	b.addMeter()
	b.addDiskStall()
	present := 0
	if cfg.VCPUsMax != 0 {
		present = len(b.present())
	}
	b.machine, err = machine.New(machine.Config{
		Version: b.vm.version, Name: cfg.Name, Options: cfg.Options,
		OpenFirmware: b.vm.host.Firmware, NVRAM: kept, NVRAMChanged: b.vm.nvram.written,
		CommitVariables: b.commitVariables, StoreNVRAM: b.storeNVRAM, NewTPM: b.vm.host.NewTPM,
		StableTSC: b.policy.HasStableTSC(),
		APICHz:    apicTimerHz, HotAdd: cfg.hotAdd(), Present: present, OnEject: cfg.OnEject,
		Backends: b.backends, Output: b.output, DiskStall: &b.diskStall, Log: b.logf, Failed: b.devicePanicked,
		PIO: b.pio, MMIO: b.mmio, Clock: b.meter.Clock(b.clock), Budget: b.budget, Meter: b.meter, PollOffer: &b.polls, Layout: b.layout, Memory: b.space, Stage2: b.stage2,
		Areas: b.areas(), TSC: b.tsc, TSCHz: b.tscHz,
		AddressBits: uint(b.policy.PhysAddrBits()),
		LINT0:       b.cpus[0].lapic.LINT(apic.LINT0), Deliver: b.deliver,
		VMCALL: b.vm.host.Backend.Caps().VMCALL, FlushTLBs: b.backVM.FlushTLBs,
		Print:           b.vm.console.print,
		PrintCOM2:       b.vm.com2.print,
		PowerOff:        func() { b.end(Reason{Cause: CausePowerOff}) },
		Reset:           b.restart,
		WatchdogExpired: b.watchdogExpired, BootOnce: b.vm.bootOnce,
		Exit: func(code uint32) { b.end(Reason{Cause: CauseDebugExit, Code: code}) },
	})
	if err != nil {
		return err
	}
	b.wire = newWire(b.machine.Serial(), b.inputPanicked)
	if cfg.COM2 {
		b.com2Wire = newWire(b.machine.COM2(), b.inputPanicked)
	}
	b.all = append(b.all, b.machine.Devices()...)
	channels := &guestChannels{vsock: b.machine.Vsock(), output: b.output}
	if port := b.machine.Agent(); port != nil {
		channels.agent = &AgentPort{port, b.output}
	}
	b.vm.channels.Store(channels)
	b.watchMemory()
	return nil
}

// logf logs a line about the VM.
func (b *board) logf(format string, args ...any) {
	b.vm.host.Log("VM %s: %s", b.vm.Name(), fmt.Sprintf(format, args...))
}

// areas returns the vCPUs' shared memory, indexed by vCPU.
func (b builder) areas() []*vcpu.Area {
	areas := make([]*vcpu.Area, len(b.cpus))
	for i, c := range b.cpus {
		areas[i] = c.area
	}
	return areas
}

// deliver carries an interrupt message to the local APICs and reports whether one has
// accepted it.
func (b *board) deliver(m apic.Message) bool { return apic.Deliver(b.backVM.Area(), m, b.waker) }

// endOfInterrupt tells the I/O APIC that a level-triggered interrupt has ended.
func (b *board) endOfInterrupt(vector uint8) { b.machine.EOI(vector) }

// Buses returns the memory and the buses of a powered-on VM, for tests that act as its guest. They
// are valid until power-off.
func (vm *VM) Buses() (space *memory.Space, pio, mmio *devices.Bus) {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	return vm.board.space, vm.board.pio, vm.board.mmio
}

// HyperV returns Hyper-V's interface, for the same tests; nil if the VM has none.
func (vm *VM) HyperV() *hyperv.Interface {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	return vm.board.machine.HyperV()
}
