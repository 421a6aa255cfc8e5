package vmx

// This file is part of the loop in the nucleus. It works around three faults of Bochs.
//
// With external-interrupt exiting, a host interrupt causes an exit whatever the guest's RFLAGS.IF is. Bochs 2.7 gets
// that right when the guest clears IF, but not when it is entered with IF clear: no interrupt comes then until the
// guest changes IF. So the VMX-preemption timer limits such entries.
//
// After the guest has cleared IF, even if it was clear already, an interrupt of
// the host makes Bochs 2.7 look for a virtual interrupt first, and it delivers
// one that is due although IF is clear. So the processor gets no virtual
// interrupt that can be due then: see offer.
//
// An exit that cuts the delivery of a virtual interrupt short names the event before
// that one in its IDT-vectoring information: see delivered.

import (
	"ringo/nucleus"
	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/emulator"
	"ringo/x86/vmcs"
)

// holdsInterrupts reports whether the processor is Bochs', and has the timer that is needed.
func (p *processor) holdsInterrupts() bool {
	return p.revision() == emulator.BochsRevision && p.controls.pin&vmcs.PinPreemptionTimer != 0
}

// virtualTooEarly says why with= refuses what it cannot have there.
const virtualTooEarly = "Bochs, which gives a guest virtual interrupts that it is closed to"

// An entry with IF clear lasts at most 1/shortEntriesPerSecond s, or 1/longEntriesPerSecond s if the timer has ended
// the entry before it.
const (
	shortEntriesPerSecond = 50_000
	longEntriesPerSecond  = 2_000
)

// preemptionShift are the bits of IA32_VMX_MISC that say how many times slower
// than the TSC the preemption timer counts (SDM volume 3D, section A.6).
const preemptionShift = 0x1F

// flagIFShift is the number of RFLAGS.IF.
const flagIFShift = 9

// never in vcpuHead.closedBy means that there is no deadline.
const never = ^uint64(0)

// neverTimed in vcpuHead.timed matches neither value of RFLAGS.IF.
const neverTimed = 2

// limitEntry makes the preemption timer run exactly for entries with IF clear. If the timer has just expired, the guest
// may keep IF clear for long, as booting kernels do. The next entry then gets the long limit, and the one after it
// calls limitEntry again.
func (c *vcpuMem) limitEntry() {
	pin := c.controls.pin
	c.timed, c.closedBy = 0, never
	if c.regs[regRFLAGS]&x86.FlagIF == 0 {
		pin |= vmcs.PinPreemptionTimer
		ticks := c.entryLimit
		c.timed, c.closedBy = 1, c.now+ticks<<c.timerShift
		if c.exitReason == uint32(vmcs.ExitReasonPreemptionTimer) {
			ticks = longEntryLimit(c.area.VMArea().TSCPerSec, reg.ReadTSC(), nucleus.TimerDue())>>c.timerShift + 1
			c.timed = 0
		}
		if ticks != c.timerValue {
			c.timerValue = ticks
			vmwrite(uint64(vmcs.FieldPreemptionTimer), ticks)
		}
	}
	vmwrite(uint64(vmcs.FieldPinBasedControls), uint64(pin))
}

// takeHostInterrupts handles pending host interrupts before an entry, when the guest has had IF clear for long. Each
// entry restarts the timer, so a guest that exits often would otherwise block them for ever.
func (c *vcpuMem) takeHostInterrupts() {
	c.closedBy = c.now + c.entryLimit<<c.timerShift
	c.saveCR2()
	nucleus.TakeInterrupts()
}

// limitExpired is called after an exit by the timer, so that the next entry sets the timer again.
func (c *vcpuMem) limitExpired() {
	c.timed = uint8(c.regs[regRFLAGS] >> flagIFShift & 1)
}

// entryLimitTicks returns the preemption timer's value for the short limit.
func entryLimitTicks(tscPerSec, misc uint64) uint64 {
	return max(tscPerSec/shortEntriesPerSecond>>(misc&preemptionShift), 1)
}

// longEntryLimit returns the long limit in TSC ticks. It ends when this CPU's timer is due, which is what most often
// ends a time slice, and at the latest when other host interrupts must be served.
func longEntryLimit(tscPerSec, now, due uint64) uint64 {
	ticks := tscPerSec / longEntriesPerSecond
	switch {
	case due == 0:
		return ticks
	case due <= now:
		return 0
	}
	return min(ticks, due-now)
}

// offer decides how the guest gets the highest of the interrupts in IRR, which
// are not none. A guest that cannot take one yet keeps the processor's APIC, and
// they are held: with interrupt-window exiting on, the processor recognizes no
// virtual interrupt, in Bochs as in the manual. One that can take the only
// one there is takes it with this entry. Either way none is due while the guest
// runs with IF clear, and no end of an interrupt and no lower task priority
// makes one due. Where several wait, or one that is held back by its priority,
// the loop serves the APIC.
func (c *vcpuMem) offer(highest uint8) (virtual, held uint8) {
	if !c.open() {
		return 1, 1
	}
	due := uint32(highest)>>4 > *c.area.APIC.Reg(vcpu.APICPPR)>>4
	if due && c.nmi == 0 && apic.Only(&c.area, highest) {
		return 1, 0
	}
	return 0, 0
}

// delivered names the virtual interrupt whose delivery the last exit has cut short:
// the one that the processor got at this address, with interrupts on, and which it
// counts as in service.
func (c *vcpuMem) delivered() {
	if c.offered == 0 || c.regs[regRIP] != c.offeredAt || c.regs[regRFLAGS]&x86.FlagIF == 0 {
		return
	}
	if vmread(uint64(vmcs.FieldGuestInterruptStatus))>>8 == uint64(c.offered) {
		c.exit.vectoring, c.exit.vectoringEC = vmcs.EventValid|vmcs.EventTypeExternal|uint32(c.offered), 0
	}
}
