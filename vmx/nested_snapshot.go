package vmx

import (
	"fmt"

	"ringo/snapshot"
	"ringo/vcpu"
	"ringo/vmx/vmcs12"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// l2Event is the event that waits for delivery in L2, as in vcpuHead.
type l2Event struct {
	info, errorCode, length uint32
	hasCR2                  bool
	cr2                     uint64
}

// SaveNesting implements vcpu.Nester.
func (v *nestedVCPU) SaveNesting(e *snapshot.Encoder) {
	n := v.n
	if n.shadowLive {
		if err := v.need(partShadow); err != nil {
			panic(fmt.Sprintf("vCPU %d: reading the shadow VMCS: %v", n.area.ID, err)) // as vcpu.Registers.Store does
		}
	}
	saved := n.phase
	if n.listDue { // the format has no phase for the trial, which a restore repeats before the list's first entry
		saved = phaseEntryLoad
	}
	e.Uint8("phase", uint8(saved))
	e.Bool("vmx-operation", n.vmxOn)
	e.Uint64("vmxon-pointer", n.vmxonAt)
	e.Bool("has-vmcs", n.hasCurrent)
	e.Bool("enlightened", n.enlightened)
	e.Uint64("vmcs-pointer", n.currentAt)
	e.Bool("init-pending", n.initHeld)
	e.Bool("monitor-trap", n.monitorTrap)
	e.Uint32("list-index", n.listIndex)
	e.Uint8("list-result", uint8(n.answer))
	e.Uint64("list-value", n.listed.value)
	e.Uint32("entered-tpr", n.enteredTPR)
	e.Uint64("timer-end", n.timerEnd)
	e.Uint64("l1-efer", n.l1EFER)
	e.Uint64("l1-pat", n.l1PAT)
	e.Bool("l1-nmi-blocked", n.l1NMIBlocked)
	e.Bytes("vmcs", n.v12.Bytes())
	e.Uint32("tpr", *n.l2TPR())
	var ev l2Event
	if n.inL2() && n.event != 0 {
		ev = l2Event{n.event, n.eventError, n.eventLen, n.eventHasCR2 != 0, n.eventCR2}
	}
	e.Uint32("event", ev.info)
	e.Uint32("event-error", ev.errorCode)
	e.Uint32("event-length", ev.length)
	e.Bool("event-has-cr2", ev.hasCR2)
	e.Uint64("event-cr2", ev.cr2)
}

// RestoreNesting implements vcpu.Nester.
func (v *nestedVCPU) RestoreNesting(d *snapshot.Decoder) error {
	n := v.n
	s := nestedState{
		phase: phase(d.Uint8("phase")), vmxOn: d.Bool("vmx-operation"), vmxonAt: d.Uint64("vmxon-pointer"),
		hasCurrent: d.Bool("has-vmcs"), enlightened: d.Bool("enlightened"), currentAt: d.Uint64("vmcs-pointer"),
		initHeld: d.Bool("init-pending"), monitorTrap: d.Bool("monitor-trap"), listIndex: d.Uint32("list-index"),
		answer: vcpu.MSRResult(d.Uint8("list-result")), listed: listEntry{value: d.Uint64("list-value")},
		enteredTPR: d.Uint32("entered-tpr"), timerEnd: d.Uint64("timer-end"),
		l1EFER: d.Uint64("l1-efer"), l1PAT: d.Uint64("l1-pat"), l1NMIBlocked: d.Bool("l1-nmi-blocked"),
	}
	if size := copy(s.v12.Bytes(), d.Bytes("vmcs", vmcs12.Size)); size != vmcs12.Size {
		d.Refuse("vmcs", "%d bytes instead of %d", size, vmcs12.Size)
	}
	tpr := d.Uint32("tpr")
	ev := l2Event{d.Uint32("event"), d.Uint32("event-error"), d.Uint32("event-length"), d.Bool("event-has-cr2"), d.Uint64("event-cr2")}
	if ev.info != 0 && (s.phase != phaseL2 || ev.info&vmcs.EventValid == 0 || !n.caps.ValidEvent(ev.info, ev.length)) {
		d.Refuse("event", "%#x in phase %d", ev.info, s.phase)
	}
	s.check(d, &n.caps, tpr)
	if d.Err() != nil {
		return d.Err()
	}
	if s.phase == phaseEntryLoad && s.listIndex == 0 && s.answer == vcpu.MSRUnknown {
		s.phase, s.listDue = phaseEntering, true
	}
	n.switchLevel(s.phase)
	n.nestedState, *n.l2TPR() = s, tpr
	if n.inL2() {
		n.event = ev.info
		n.eventError = ev.errorCode
		n.eventLen = ev.length
		n.eventCR2 = ev.cr2
		n.eventHasCR2 = 0
		if ev.hasCR2 {
			n.eventHasCR2 = 1
		}
	}
	return nil
}

// check refuses a state that L1's instructions cannot reach. tpr is L2's task priority.
func (s *nestedState) check(d *snapshot.Decoder, caps *vmcs12.Caps, tpr uint32) {
	v, runs := &s.v12, s.phase >= phaseEntryLoad && s.phase <= phaseL2
	switch {
	case s.phase > phaseExiting, s.phase != phaseL1 && !s.hasCurrent:
		d.Refuse("phase", "%d is unknown, or lacks a VMCS", s.phase)
	case !caps.ValidPage(s.vmxonAt | s.currentAt), s.hasCurrent && !s.vmxOn:
		d.Refuse("vmcs-pointer", "%#x with the VMXON pointer %#x", s.currentAt, s.vmxonAt)
	case s.enlightened && !(caps.Enlightened && s.hasCurrent):
		d.Refuse("enlightened", "this vCPU has no enlightened VMCS")
	case s.phase == phaseL1:
	case caps.Check(v) != 0:
		d.Refuse("vmcs", "%v", caps.Check(v))
	case runs && !caps.ValidGuest(v):
		d.Refuse("vmcs", "%v", vmcs.ExitReasonInvalidGuestState)
	case runs && !v.ValidThreshold(tpr), tpr != s.enteredTPR && !v.UsesTPRShadow():
		d.Refuse("tpr", "%#x does not fit the controls", tpr)
	case !caps.ValidHostEFER(s.l1EFER), !x86.ValidPAT(s.l1PAT):
		d.Refuse("l1-efer", "%#x with PAT %#x", s.l1EFER, s.l1PAT)
	}
}
