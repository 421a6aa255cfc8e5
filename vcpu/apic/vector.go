package apic

import (
	"math/bits"
	"sync/atomic"

	"ringo/vcpu"
)

// A 256-bit register (IRR, ISR, TMR) is eight registers of 32 bits; lastWord
// has the highest vectors.
const lastWord = 7

func wordOf(a *vcpu.Area, first uint32, vector uint8) (*uint32, uint32) {
	return a.APIC.Reg(first + uint32(vector>>5)), 1 << (vector & 31)
}

// highest is the highest vector in words from down to 0 of a 256-bit register
// that only the owner changes, or -1.
func highest(a *vcpu.Area, first uint32, from int32) int32 {
	words := (*[lastWord + 1][4]uint32)(a.APIC[first:])
	for i := from; i >= 0; i-- {
		if w := words[i&lastWord][0]; w != 0 {
			return i<<5 + last(w)
		}
	}
	return -1
}

// top is the same for all of the register's words. The loop is written out because
// this is what each interrupt and each of its ends asks for.
func top(words *[lastWord + 1][4]uint32) int32 {
	switch {
	case words[7][0] != 0:
		return 7<<5 + last(words[7][0])
	case words[6][0] != 0:
		return 6<<5 + last(words[6][0])
	case words[5][0] != 0:
		return 5<<5 + last(words[5][0])
	case words[4][0] != 0:
		return 4<<5 + last(words[4][0])
	case words[3][0] != 0:
		return 3<<5 + last(words[3][0])
	case words[2][0] != 0:
		return 2<<5 + last(words[2][0])
	case words[1][0] != 0:
		return 1<<5 + last(words[1][0])
	case words[0][0] != 0:
		return last(words[0][0])
	}
	return -1
}

// last is the number of the highest bit that is set.
func last(w uint32) int32 { return int32(bits.Len32(w)) - 1 }

// topIRR and topISR are the highest interrupts requested and in service, or -1.
func topIRR(a *vcpu.Area) int32 { return top((*[lastWord + 1][4]uint32)(a.APIC[vcpu.APICIRR:])) }
func topISR(a *vcpu.Area) int32 { return top((*[lastWord + 1][4]uint32)(a.APIC[vcpu.APICISR:])) }

// Bits of Area.PendingIRQ: IRR may hold interrupts, TMR has changed, the
// descriptor may hold requests, and for each word of Posted that it may hold
// some.
const (
	inIRR        = 1 << 0
	newTMR       = 1 << 1
	inDescriptor = 1 << 2
	postedShift  = 8
	inPosted     = 0xFF << postedShift
)

// setTrigger notes the trigger mode of an interrupt that will be pending. Usually
// TMR is right already, and locked instructions are saved. The mark comes before
// the interrupt, so that whoever finds the one finds the other.
func setTrigger(a *vcpu.Area, vector uint8, level bool) {
	tmr, bit := wordOf(a, vcpu.APICTMR, vector)
	if set := atomic.LoadUint32(tmr)&bit != 0; set == level {
		return
	}
	if level {
		atomic.OrUint32(tmr, bit)
	} else {
		atomic.AndUint32(tmr, ^bit)
	}
	a.PendingIRQ.Or(newTMR)
}

// SetIRR makes an interrupt pending from any CPU: TMR takes its trigger mode,
// and it is posted for IRR. It checks nothing; the caller wakes the vCPU.
func SetIRR(a *vcpu.Area, vector uint8, level bool) {
	setTrigger(a, vector, level)
	word := uint32(vector >> 5)
	a.Posted[word].Or(1 << (vector & 31))
	a.PendingIRQ.Or(1 << (postedShift + word))
}

// request makes an interrupt pending on the owner's CPU.
func request(a *vcpu.Area, vector uint8, level bool) {
	setTrigger(a, vector, level)
	irr, bit := wordOf(a, vcpu.APICIRR, vector)
	*irr |= bit
	if a.PendingIRQ.Load()&inIRR == 0 {
		a.PendingIRQ.Or(inIRR)
	}
}

// collect moves what was posted into IRR. SetIRR posts before it sets
// PendingIRQ, so a bit that the exchange misses has its mark still to come.
func collect(a *vcpu.Area) {
	const elsewhere = inPosted | inDescriptor
	if a.PendingIRQ.Load()&elsewhere == 0 {
		return
	}
	marks := a.PendingIRQ.And(^uint32(elsewhere))
	for words := marks & inPosted >> postedShift; words != 0; words &= words - 1 {
		i := uint32(bits.TrailingZeros32(words))
		*a.APIC.Reg(vcpu.APICIRR + i) |= a.Posted[i&lastWord].Swap(0)
	}
	if marks&inDescriptor != 0 {
		takeRequests(a)
	}
	a.PendingIRQ.Or(inIRR)
}

// Pending is the highest interrupt in IRR whose class is above PPR's. It
// alone clears PendingIRQ, once IRR is found empty, so that a look at an APIC
// without interrupts costs one load.
func Pending(a *vcpu.Area) (vector uint8, ok bool) {
	if a.PendingIRQ.Load() == 0 {
		return 0, false
	}
	collect(a)
	v := topIRR(a)
	if v < 0 {
		a.PendingIRQ.And(^uint32(inIRR | newTMR))
		return 0, false
	}
	return uint8(v), uint32(v)>>4 > *a.APIC.Reg(vcpu.APICPPR)>>4
}

// Accept moves the interrupt that Pending gave from IRR to ISR: the vCPU is
// about to take it. Its class is above all others, so it is the new PPR. A vector with
// automatic EOI only leaves IRR.
func Accept(a *vcpu.Area, vector uint8) {
	irr, bit := wordOf(a, vcpu.APICIRR, vector)
	*irr &^= bit
	if a.AutoEOI[vector>>5]&bit != 0 {
		return
	}
	isr, bit := wordOf(a, vcpu.APICISR, vector)
	*isr |= bit
	*a.APIC.Reg(vcpu.APICPPR) = uint32(vector) & 0xF0
}

// TakeSole accepts an interrupt without the way through IRR, in the usual case: one interrupt was posted, no other is
// pending, and its class is above PPR's. If ok is false, the caller uses Pending and Accept.
func TakeSole(a *vcpu.Area) (vector uint8, ok bool) {
	marks := a.PendingIRQ.Load()
	if marks&inPosted == 0 || marks&(marks-1) != 0 || !a.PendingIRQ.CompareAndSwap(marks, 0) {
		return 0, false
	}
	word := uint32(bits.TrailingZeros32(marks)-postedShift) & lastWord
	posted := a.Posted[word].Swap(0)
	v := word<<5 + uint32(bits.TrailingZeros32(posted))
	if posted&^a.AutoEOI[word] == 0 || posted&(posted-1) != 0 || v>>4 <= *a.APIC.Reg(vcpu.APICPPR)>>4 {
		*a.APIC.Reg(vcpu.APICIRR + word) |= posted
		a.PendingIRQ.Or(inIRR)
		return 0, false
	}
	*a.APIC.Reg(vcpu.APICISR + word) |= posted
	*a.APIC.Reg(vcpu.APICPPR) = v & 0xF0
	return uint8(v), true
}

// Return undoes Accept for a vCPU that has not taken the interrupt after all.
// Nothing was accepted in between.
func Return(a *vcpu.Area, vector uint8) {
	isr, bit := wordOf(a, vcpu.APICISR, vector)
	*isr &^= bit
	updatePPR(a, lastWord)
	irr, bit := wordOf(a, vcpu.APICIRR, vector)
	*irr |= bit
	a.PendingIRQ.Or(inIRR)
}

// EOI ends the highest interrupt in service.
func EOI(a *vcpu.Area) Action {
	v := topISR(a)
	if v < 0 {
		return 0
	}
	vector := uint8(v)
	End(a, vector)
	act := Action(0)
	if a.PendingIRQ.Load() != 0 {
		act = ActionCheckPending
	}
	if tmr, bit := wordOf(a, vcpu.APICTMR, vector); atomic.LoadUint32(tmr)&bit != 0 {
		act |= ActionEOI | Action(vector)
	}
	return act
}

// End takes the highest interrupt in service, which the caller knows, out of ISR.
func End(a *vcpu.Area, vector uint8) {
	isr, bit := wordOf(a, vcpu.APICISR, vector)
	*isr &^= bit
	updatePPR(a, int32(vector>>5))
}

// NextEOI returns the highest interrupt in service, or -1, and reports whether its EOI can go unnoticed
// for a while: it is edge-triggered, and no other interrupt waits for it.
func NextEOI(a *vcpu.Area) (vector int32, silent bool) {
	// No interrupt in service is above the class of PPR.
	v := highest(a, vcpu.APICISR, int32(*a.APIC.Reg(vcpu.APICPPR)>>5&lastWord))
	tmr, bit := wordOf(a, vcpu.APICTMR, uint8(v))
	return v, a.PendingIRQ.Load() == 0 && atomic.LoadUint32(tmr)&bit == 0
}

// SetTPR sets the task priority, as a write of CR8 (shifted left by 4) or of
// the register does.
func SetTPR(a *vcpu.Area, tpr uint8) Action {
	*a.APIC.Reg(vcpu.APICTPR) = uint32(tpr)
	updatePPR(a, lastWord)
	return ActionCheckPending
}

// updatePPR computes the processor priority (section 11.8.3.1 "Task and
// Processor Priorities"). No bit of ISR is set above word from.
func updatePPR(a *vcpu.Area, from int32) {
	ppr := *a.APIC.Reg(vcpu.APICTPR) & 0xFF
	if v := highest(a, vcpu.APICISR, from); v >= 0 && uint32(v)>>4 > ppr>>4 {
		ppr = uint32(v) & 0xF0
	}
	*a.APIC.Reg(vcpu.APICPPR) = ppr
}
