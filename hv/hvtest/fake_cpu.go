package hvtest

import (
	"fmt"
	"sync/atomic"

	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/vcpu/loop"
	"ringo/x86"
	"ringo/x86/insn"
)

// fakeCPU is a vCPU of a Fake.
type fakeCPU struct {
	vm     *fakeVM
	area   *vcpu.Area
	closed atomic.Bool
	kick   chan struct{}
	poll   func(last bool) bool

	s        x86.State // inside Run also GPR, RIP and RFLAGS
	emul     insn.Emulator
	mem      fakeMemory
	paging   insn.PagingState // of accesses that no instruction makes
	queued   vcpu.Event       // enters the guest next
	pending  vcpu.Event       // was being delivered at the last exit
	deferred vcpu.Event       // an interrupt that an exception overtook
	nmis     uint8            // how many NMIs wait
	window   bool
	hints    loop.CPUIDHints
	exit     *vcpu.Exit // of the Run that goes on
	why      string     // more about it, for reports
}

// SetShare implements vcpu.VCPU.
func (v *fakeCPU) SetShare(s vcpu.Share) {
	v.vm.fake.Cap.Store(s.CapPercent)
	v.vm.fake.Weight.Store(s.Weight)
	v.vm.fake.CapParts.Store(s.VCPUs)
	v.vm.fake.Reserve.Store(s.ReservePercent)
	v.vm.fake.Pins[v.area.ID].Store(s.Pin)
}

// Notify implements vcpu.VCPU.
func (v *fakeCPU) Notify() { v.Kick() }

// InsideSince implements vcpu.VCPU. The fake reports only the time that the Area counts.
func (v *fakeCPU) InsideSince() uint64 { return 0 }

// Area implements vcpu.VCPU.
func (v *fakeCPU) Area() *vcpu.Area { return v.area }

// Charge implements vcpu.VCPU.
func (v *fakeCPU) Charge(ticks uint64) { v.vm.fake.Charged.Add(ticks) }

// ExitName implements vcpu.VCPU.
func (v *fakeCPU) ExitName(*vcpu.Exit) string { return v.why }

// Load implements vcpu.VCPU.
func (v *fakeCPU) Load(g x86.Groups, s *x86.State) error {
	if v.closed.Load() {
		return vcpu.ErrClosed
	}
	if g&x86.GroupGPR != 0 {
		v.area.GPR = s.GPR
	}
	if g&x86.GroupIP != 0 {
		v.area.RIP, v.area.RFLAGS = s.RIP, s.RFLAGS
	}
	if g&x86.GroupCR != 0 {
		apic.SetTPR(v.area, uint8(s.CR8<<x86.CR8TPRShift))
	}
	if g&x86.GroupTSC != 0 {
		v.area.SetGuestTSC(s.TSC, v.vm.fake.TSC())
	}
	if g&x86.GroupInterrupt != 0 {
		v.area.Activity = uint32(s.Activity)
		v.returnNMI()
		v.queued, v.pending, v.deferred = vcpu.Event{}, vcpu.Event{}, vcpu.Event{}
		if s.Activity == x86.ActivityShutdown {
			v.queued.Type = eventShutdown
		}
	}
	copyGroups(&v.s, s, g)
	return nil
}

// Store implements vcpu.VCPU.
func (v *fakeCPU) Store(g x86.Groups, s *x86.State) error {
	if v.closed.Load() {
		return vcpu.ErrClosed
	}
	v.s.GPR, v.s.RIP, v.s.RFLAGS = v.area.GPR, v.area.RIP, v.area.RFLAGS
	v.s.CR8 = uint64(*v.area.APIC.Reg(vcpu.APICTPR) >> x86.CR8TPRShift)
	v.s.TSC = v.area.GuestTSC(v.vm.fake.TSC())
	v.s.Activity = x86.Activity(v.area.Activity)
	if v.queued.Type == eventShutdown {
		v.s.Activity = x86.ActivityShutdown
	}
	if g&x86.GroupInterrupt != 0 {
		v.returnNMI()
	}
	copyGroups(s, &v.s, g)
	return nil
}

// copyGroups copies the groups g from one state to another.
func copyGroups(to, from *x86.State, g x86.Groups) {
	if g&x86.GroupGPR != 0 {
		to.GPR = from.GPR
	}
	if g&x86.GroupIP != 0 {
		to.RIP, to.RFLAGS = from.RIP, from.RFLAGS
	}
	if g&x86.GroupCR != 0 {
		to.CR0 = from.CR0
		to.CR2 = from.CR2
		to.CR3 = from.CR3
		to.CR4 = from.CR4
		to.CR8 = from.CR8
		to.EFER, to.PDPTE = from.EFER, from.PDPTE
	}
	if g&x86.GroupDR != 0 {
		to.DR = from.DR
		to.DR6 = from.DR6
		to.DR7 = from.DR7
		to.DebugCtl = from.DebugCtl
	}
	if g&x86.GroupSeg != 0 {
		to.Seg, to.CPL = from.Seg, from.CPL
	}
	if g&x86.GroupTable != 0 {
		to.GDTR, to.IDTR = from.GDTR, from.IDTR
	}
	if g&x86.GroupSyscall != 0 {
		to.STAR = from.STAR
		to.LSTAR = from.LSTAR
		to.CSTAR = from.CSTAR
		to.SFMASK = from.SFMASK
		to.KernelGSBase = from.KernelGSBase
	}
	if g&x86.GroupSysenter != 0 {
		to.SysenterCS, to.SysenterESP, to.SysenterEIP = from.SysenterCS, from.SysenterESP, from.SysenterEIP
	}
	if g&x86.GroupMSR != 0 {
		to.PAT, to.TSCAux, to.SpecCtrl = from.PAT, from.TSCAux, from.SpecCtrl
	}
	if g&x86.GroupTSC != 0 {
		to.TSC = from.TSC
	}
	if g&x86.GroupFPU != 0 {
		to.XCR0, to.XSS, to.XSAVE = from.XCR0, from.XSS, from.XSAVE
	}
	if g&x86.GroupInterrupt != 0 {
		to.Interrupt, to.Activity = from.Interrupt, from.Activity
	}
}

// Inject implements vcpu.VCPU.
func (v *fakeCPU) Inject(ev vcpu.Event) error {
	switch {
	case v.closed.Load():
		return vcpu.ErrClosed
	case ev.Type == vcpu.EventNone || ev.Type == vcpu.EventException && ev.Vector >= x86.NumExceptions:
		return fmt.Errorf("inject event %d of type %d: %w", ev.Vector, ev.Type, vcpu.ErrUnsupported)
	case ev.Type == vcpu.EventNMI:
		v.nmis = vcpu.HeldNMIs(v.nmis, vcpu.RequestNMI, v.s.Interrupt.NMIBlocked)
	case ev.Type == vcpu.EventException && v.pending.Type != vcpu.EventNone:
		v.overtake(ev)
	default:
		v.queued = ev
	}
	return nil
}

// overtake injects an exception while another event was being delivered.
func (v *fakeCPU) overtake(ev vcpu.Event) {
	switch first := v.pending; first.Type {
	case vcpu.EventException:
		v.queued = combine(first, ev)
	case vcpu.EventNMI:
		v.nmis, v.queued = vcpu.HeldNMIs(v.nmis, vcpu.RequestNMI, false), ev
	case vcpu.EventInterrupt:
		v.deferred, v.queued = first, ev
	default: // the instruction will be executed again
		v.queued = ev
	}
	v.pending = vcpu.Event{}
}

// eventShutdown stands for a triple fault.
const eventShutdown vcpu.EventType = 0xFF

// combine is what comes of the exception second during the delivery of first.
func combine(first, second vcpu.Event) vcpu.Event {
	switch x86.Combine(first.Vector, second.Vector) {
	case x86.CombineDoubleFault:
		return vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorDF, HasError: true}
	case x86.CombineShutdown:
		return vcpu.Event{Type: eventShutdown}
	}
	return second
}

// Pending implements vcpu.VCPU.
func (v *fakeCPU) Pending() (vcpu.Event, bool) {
	ev := v.pending
	if ev.Type == vcpu.EventNone {
		ev = v.queued
	}
	if ev.Type == eventShutdown {
		ev = vcpu.Event{}
	}
	return ev, ev.Type != vcpu.EventNone
}

// Window implements vcpu.VCPU.
func (v *fakeCPU) Window(on bool) { v.window = on }

// Kick implements vcpu.VCPU.
func (v *fakeCPU) Kick() {
	select {
	case v.kick <- struct{}{}:
	default:
	}
}

// Close implements vcpu.VCPU.
func (v *fakeCPU) Close() error {
	if v.closed.Swap(true) {
		return vcpu.ErrClosed
	}
	// On the machine these frames belong to somebody else now. The race detector
	// sees whoever still uses them.
	*v.area = vcpu.Area{}
	return nil
}
