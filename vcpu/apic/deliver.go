package apic

import "ringo/vcpu"

// Send sends the interprocessor interrupt that from has written to its ICR.
// wake is called for each other vCPU that has something new to look at; from
// itself looks anyway. wake must be a top-level function in the nucleus; Notifiable
// says what it has to do.
func Send(vm *vcpu.VMArea, from *vcpu.Area, icr uint64, wake func(*vcpu.Area)) {
	m := Message{
		Vector:  uint8(icr),
		Mode:    uint8(icr >> icrModeShift & 7),
		Logical: icr&icrLogical != 0,
	}
	if fixed(m.Mode) && m.Vector < minVector {
		logError(from, esrSendIllegalVector)
		return
	}
	if m.Mode == DeliveryINIT && icr&(icrLevel|icrAssert) == icrLevel {
		return // INIT level de-assert: today's processors ignore it
	}
	switch icr & icrShorthand {
	case icrSelf:
		accept(from, m, from, wake)
		return
	case icrAll, icrAllButSelf:
		m.Dest, m.Logical = Broadcast, false
	default:
		m.Dest = uint32(icr >> icrDestShift)
		if !X2APIC(from) {
			m.Dest = wide(uint32(icr>>icrXAPICDestShift), m.Logical)
		}
	}
	var skip *vcpu.Area
	if icr&icrShorthand == icrAllButSelf {
		skip = from
	}
	deliver(vm, m, from, skip, wake)
}

// Deliver delivers the message of an I/O APIC or a device, from any CPU. It tells
// whether an APIC has accepted it.
func Deliver(vm *vcpu.VMArea, m Message, wake func(*vcpu.Area)) bool {
	return deliver(vm, m, nil, nil, wake)
}

// deliver sends m to every APIC that it is addressed to but skip. from, which
// may be nil, is not woken. It reports whether one has accepted m.
func deliver(vm *vcpu.VMArea, m Message, from, skip *vcpu.Area, wake func(*vcpu.Area)) (accepted bool) {
	if m.Mode == DeliveryLowestPriority {
		t := arbitrate(vm, m, skip)
		return t != nil && accept(t, m, from, wake)
	}
	if !m.Logical && m.Dest != Broadcast {
		t := vm.WithAPICID(m.Dest)
		return t != nil && t != skip && matches(t, m) && accept(t, m, from, wake)
	}
	for i := uint32(0); i < vm.NumVCPUs; i++ {
		if t := vm.Vcpu(i); t != nil && t != skip && matches(t, m) && accept(t, m, from, wake) {
			accepted = true
		}
	}
	return accepted
}

// arbitrate chooses one of the APICs that m is addressed to and that accept
// interrupts: the vector picks it, so that sources spread and a run can be
// repeated. Processors are free in this choice.
func arbitrate(vm *vcpu.VMArea, m Message, skip *vcpu.Area) *vcpu.Area {
	n := uint32(0)
	for i := uint32(0); i < vm.NumVCPUs; i++ {
		if t := vm.Vcpu(i); t != nil && t != skip && matches(t, m) && accepts(t) {
			n++
		}
	}
	if n == 0 {
		return nil
	}
	left := uint32(m.Vector) % n
	for i := uint32(0); i < vm.NumVCPUs; i++ {
		if t := vm.Vcpu(i); t != nil && t != skip && matches(t, m) && accepts(t) {
			if left == 0 {
				return t
			}
			left--
		}
	}
	return nil // another CPU disabled its APIC in between
}

// matches says whether t is a destination of m (SDM volume 3A, section 11.6.2
// "Determining IPI Destination", and 11.12.10 for x2APIC mode).
func matches(t *vcpu.Area, m Message) bool {
	x2 := X2APIC(t)
	if !m.Logical {
		return m.Dest == Broadcast || m.Dest == t.APICID && (x2 || m.Dest < xAPICBroadcast)
	}
	if x2 {
		return m.Dest == Broadcast || m.Dest>>16 == t.APICID>>4 && m.Dest>>(t.APICID&15)&1 != 0
	}
	if m.Dest > 0xFF {
		return m.Dest == Broadcast
	}
	ldr := reg(t, vcpu.APICLDR) >> 24
	switch reg(t, vcpu.APICDFR) >> 28 {
	case 0xF: // flat model
		return m.Dest&ldr != 0
	case 0: // cluster model
		return (m.Dest>>4 == ldr>>4 || m.Dest>>4 == 0xF) && m.Dest&ldr&0xF != 0
	}
	return false
}

// accepts says whether t takes interrupts with a vector: the APIC is enabled,
// by IA32_APIC_BASE and by software.
func accepts(t *vcpu.Area) bool {
	return Enabled(t) && reg(t, vcpu.APICSVR)&svrEnable != 0
}

func fixed(mode uint8) bool { return mode == DeliveryFixed || mode == DeliveryLowestPriority }

// accept offers m to t, and reports whether t takes it. An APIC that software has disabled still takes NMI,
// INIT and SIPI; one that IA32_APIC_BASE disables takes nothing. SMI and
// ExtINT messages have no effect: there is no SMM, and the PIC is wired to
// LINT0.
func accept(t *vcpu.Area, m Message, from *vcpu.Area, wake func(*vcpu.Area)) bool {
	if !Enabled(t) {
		return false
	}
	accepted := true
	switch {
	case fixed(m.Mode):
		if !accepts(t) {
			return false
		}
		switch {
		case m.Vector < minVector:
			logError(t, esrReceiveIllegalVector)
			accepted = false
		case t == from:
			request(t, m.Vector, m.Level)
		default:
			post(t, m.Vector, m.Level)
		}
	case m.Mode == DeliveryNMI:
		t.PostNMI()
	case m.Mode == DeliveryINIT:
		t.Request.Or(vcpu.RequestINIT)
	case m.Mode == DeliveryStartUp:
		t.SIPI.Store(uint32(m.Vector))
		t.Request.Or(vcpu.RequestSIPI)
	default:
		return false
	}
	if t != from {
		wake(t)
	}
	return accepted
}
