package hv

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringo/boot/layout"
	"ringo/devices"
	"ringo/devices/dma"
	"ringo/hv/cpuid"
	"ringo/hv/msr"
	"ringo/machine"
	"ringo/machine/output"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/vcpu"
)

// board is the hardware of one VM while it is on: memory, vCPUs and devices. Callers of its
// methods hold the VM's operation lock, unless a method says otherwise.
type board struct {
	vm        *VM
	policy    *cpuid.Policy
	nested    []string // of policy, which a restore may replace
	efer      uint64   // bits that the guest may set in EFER
	cr4       uint64   // and in CR4
	clock     Clock
	budget    *budget.Account // this run's charge to Config.Budget, or nil
	meter     *devices.Meter
	polls     dma.PollOffer
	share     atomic.Pointer[vcpu.Share] // the definition's, or less during auto-converge
	gate      *gate
	stage2    memory.Stage2
	layout    *layout.Layout
	space     *memory.Space
	pager     Pager // nil unless the VM is dynamic
	waits     memoryWaits
	diskStall diskStall
	backVM    vcpu.VM
	pio       *devices.Bus
	mmio      *devices.Bus
	cpus      []*cpu            // also those that can be hot-added; see present
	machine   *machine.Machine  // the devices and firmware tables
	files     *Files            // the boot files, or nil
	backends  *machine.Backends // the backends of its disks and NICs, or nil
	wire      *wire             // from the console to the first serial port
	com2Wire  *wire             // nil without the second
	all       deviceList
	waker     func(a *vcpu.Area) // wake, as a value that is made only once

	migration atomic.Pointer[preCopy] // the latest outgoing migration, or nil
	missing   *Missing                // of the post-copy migration by which it came, or nil

	output        *output.Gate
	primaries     atomic.Pointer[[]*Primary] // one for each secondary; replaced, never changed
	poweredOff    atomic.Bool                // the guest has ended, and waits for the secondaries to know
	runsAfterMove bool                       // while VM.moving: the VM was running before
	takenOver     bool                       // restored from a checkpoint
	adopted       bool                       // restored by a live restart
	savedCPUID    savedCPUID

	stopCollapser func() // nil until the board is complete

	resets   resets        // that the guest asked for
	reload   *time.Timer   // for a reset that has to wait, or nil
	began    time.Time     // when vCPUs were started last
	kept     bool          // close could not free its RAM
	held     bool          // its RAM is in VM.held; guarded by VM.mu
	freed    bool          // its RAM is free; guarded by VM.mu
	restored bool          // from a snapshot, and not yet resumed
	stopTSC  atomic.Uint64 // host TSC at which the VM's time stands still; 0 while it runs
	tscHz    uint64        // frequency of the guest's TSC

	unknown   msr.Counter // accesses to MSRs that do not exist
	refused   msr.Counter // and to those that exist, with #GP
	apicMoved atomic.Bool // a guest's attempt to move its local APIC is in the log

	runs     atomic.Uint32 // how often vCPUs were started
	ending   atomic.Uint32 // endNone, or how the VM ends by itself; the first writer wins
	expired  atomic.Bool   // the run-until deadline was seen
	poisoned atomic.Bool   // a device or vCPU failed halfway: use nothing again
}

// Values of board.ending.
const (
	endNone  = iota
	endStop  // it stops or crashes
	endReset // the guest asked for a reset, which may have to wait
)

// APIC timer ticks are nanoseconds (vcpu.VMArea.TSCPerSec).
const apicTimerHz = 1_000_000_000

// newPolicy returns the CPUID policy for a VM's definition.
func newPolicy(h *Host, c *Config) (*cpuid.Policy, error) {
	caps := h.Backend.Caps()
	config := cpuid.Config{
		VCPUs: c.possibleVCPUs(), Cores: c.Cores, Hide: slices.Concat(caps.HideCPUID, c.HideCPUID), TSCHz: h.TSCHz, APICHz: apicTimerHz,
		PhysAddrBits: caps.PhysAddrBits, Add: caps.AddCPUID, ArchCapabilities: caps.ArchCapabilities,
	}
	version, _ := c.version() // check has found it
	config.PVEOI, config.Hypercalls, config.VirtualAPIC = version.PVEOI, version.Hypercalls, caps.VirtualAPIC
	config.HyperV, config.NoKVM = c.HyperV, slices.Contains(config.Hide, HideKVM)
	config.Hide = slices.DeleteFunc(config.Hide, func(name string) bool { return name == HideKVM })
	if c.Nested {
		config.Nested = h.Nested()
		config.StableTSC = version.StableTSC
	}
	var p *cpuid.Policy
	var err error
	if c.CPU != nil {
		p, err = cpuid.NewFrozen(h.CPUID, config, *c.CPU)
	} else {
		p, err = cpuid.New(h.CPUID, config)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: VM %s: %w", ErrConfig, c.Name, err)
	}
	return p, nil
}

// stats adds up the counters of all vCPUs. Any goroutine may call it.
func (b *board) stats() Stats {
	s := Stats{
		UnknownMSRs: b.unknown.Total(), UnclaimedPIO: b.pio.Unclaimed(), UnclaimedMMIO: b.mmio.Unclaimed(),
		Tables: b.stage2.Tables(), Memory: b.space.Used(),
	}
	for _, c := range b.cpus {
		s.add(c)
	}
	return s
}

// close frees a quiesced board. On a poisoned board a lock or an Area may be held forever, so only
// the device backends, the boot files and guest RAM, which checks each access, are freed.
func (b *board) close() error {
	defer b.repay()
	if b.space != nil { // neither the node's reclaimer nor a late read from swap may reach the vCPUs
		b.space.Reclaimer().Hold(true)
		b.space.OnLost(nil)
	}
	if b.stopCollapser != nil {
		b.stopCollapser()
	}
	if b.missing != nil {
		b.missing.Finish()
	}
	if p := b.migration.Load(); p != nil {
		p.close()
	}
	for _, p := range b.allPrimaries() {
		p.preCopy.close()
	}
	if b.poisoned.Load() {
		b.vm.host.Log("VM %s: what it held besides its RAM stays in use", b.vm.Name())
		return errors.Join(b.closeBackends(), b.closeFiles(), b.closeMemory())
	}
	var errs []error
	for _, d := range b.all {
		errs = append(errs, d.Close())
	}
	errs = append(errs, b.closeBackends(), b.closeFiles())
	for _, c := range b.cpus {
		errs = append(errs, c.v.Close())
	}
	if b.backVM != nil {
		errs = append(errs, b.backVM.Close())
	}
	errs = append(errs, b.closeMemory())
	if b.stage2 != nil {
		errs = append(errs, b.stage2.Close())
	}
	return errors.Join(errs...)
}

// unplug disconnects the NICs from their networks permanently.
func (b *board) unplug() error {
	if b.backends == nil {
		return nil
	}
	return b.backends.Unplug()
}

// closeBackends closes the backends of disks and NICs, after their requests have completed.
func (b *board) closeBackends() error {
	if b.backends == nil {
		return nil
	}
	return b.backends.Close()
}

// closeFiles closes the boot files.
func (b *board) closeFiles() error {
	f := b.files
	if f == nil {
		return nil
	}
	b.files = nil
	return f.Close()
}

// closeMemory frees RAM as soon as no frame is pinned: a disk's Close can return a moment before
// its last request unpins its frames.
func (b *board) closeMemory() error {
	if b.pager != nil {
		defer b.pager.Close()
	}
	if b.space == nil {
		return nil
	}
	err := b.space.Close()
	for wait := time.Millisecond; errors.Is(err, memory.ErrPinned); wait = min(2*wait, time.Minute) {
		time.Sleep(wait)
		err = b.space.Close()
	}
	b.kept = err != nil
	return err
}

// movable fails if some of the board's state is in the host's PCI or USB devices.
func (b *board) movable(what string) error {
	if b.backends != nil && b.backends.PCI != nil {
		return fmt.Errorf("VM %s: %s: %w", b.vm.Name(), what, machine.ErrAssigned)
	}
	if b.backends != nil && b.backends.USB != nil {
		return fmt.Errorf("VM %s: %s: %w", b.vm.Name(), what, machine.ErrAssignedUSB)
	}
	return nil
}
