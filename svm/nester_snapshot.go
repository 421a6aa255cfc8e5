package svm

import (
	"ringo/snapshot"
	"ringo/x86"
)

// savedNesting is the section "nested" of a snapshot.
type savedNesting struct {
	nestedState
	inL2 bool
	// The event that waits for delivery in L2.
	event, eventRIP, eventCR2 uint64
	eventSoft, eventHasCR2    uint8
}

// fields calls f with each field's name and address, in an order that never changes under version 1.
func (s *savedNesting) fields(f func(name string, field any)) {
	f("hsave", &s.hsave)
	f("gif-clear", &s.gifClear)
	f("init-held", &s.initHeld)
	f("in-l2", &s.inL2)
	if !s.inL2 {
		return
	}
	k, l, x := &s.controls, &s.l1, &s.exit
	for _, field := range []struct {
		name string
		at   any
	}{
		{"vmcb", &s.vmcb}, {"intercepts", k.intercepts[:]}, {"iopm", &k.iopm}, {"msrpm", &k.msrpm},
		{"tsc-offset", &k.tscOffset}, {"virtual-interrupt", &k.vintr}, {"asid", &k.asid},
		{"nested-paging", &k.paging}, {"ncr3", &k.ncr3},

		{"l1-es", &l.es}, {"l1-cs", &l.cs}, {"l1-ss", &l.ss}, {"l1-ds", &l.ds}, {"l1-gdtr", &l.gdtr}, {"l1-idtr", &l.idtr},
		{"l1-efer", &l.efer}, {"l1-cr0", &l.cr0}, {"l1-cr3", &l.cr3}, {"l1-cr4", &l.cr4}, {"l1-pat", &l.pat},
		{"l1-rflags", &l.rflags}, {"l1-rip", &l.rip}, {"l1-rsp", &l.rsp}, {"l1-rax", &l.rax},

		{"event", &s.event}, {"event-injected", &s.injected}, {"event-software", &s.eventSoft}, {"event-rip", &s.eventRIP},
		{"event-has-cr2", &s.eventHasCR2}, {"event-cr2", &s.eventCR2},

		{"exit-pending", &x.pending}, {"exit-code", &x.code}, {"exit-info-1", &x.info1}, {"exit-info-2", &x.info2},
		{"exit-event", &x.intInfo}, {"exit-next-rip", &x.nrip}, {"exit-fetched", &x.fetched}, {"exit-bytes", x.bytes[:]},
	} {
		if r, ok := field.at.(*SegmentRegister); ok {
			f(field.name+"-selector", &r.Selector)
			f(field.name+"-attributes", &r.Attrib)
			f(field.name+"-limit", &r.Limit)
			f(field.name+"-base", &r.Base)
		} else {
			f(field.name, field.at)
		}
	}
}

// SaveNesting implements vcpu.Nester.
func (v *VCPU) SaveNesting(e *snapshot.Encoder) {
	c := v.c
	s := savedNesting{c.nested().nestedState, c.inL2, c.event, c.eventRIP, c.eventCR2, c.eventSoft, c.eventHasCR2}
	s.gifClear = !c.gif()
	s.fields(func(name string, field any) {
		switch p := field.(type) {
		case *bool:
			e.Bool(name, *p)
		case *uint8:
			e.Uint8(name, *p)
		case *uint16:
			e.Uint16(name, *p)
		case *uint32:
			e.Uint32(name, *p)
		case *uint64:
			e.Uint64(name, *p)
		case []uint64:
			e.Uint64s(name, p)
		default:
			e.Bytes(name, field.([]byte))
		}
	})
}

// RestoreNesting implements vcpu.Nester.
func (v *VCPU) RestoreNesting(d *snapshot.Decoder) error {
	var s savedNesting
	s.fields(func(name string, field any) {
		switch p := field.(type) {
		case *bool:
			*p = d.Bool(name)
		case *uint8:
			*p = d.Uint8(name)
		case *uint16:
			*p = d.Uint16(name)
		case *uint32:
			*p = d.Uint32(name)
		case *uint64:
			*p = d.Uint64(name)
		case []uint64:
			d.Uint64s(name, p)
		case []byte:
			copy(p, d.Bytes(name, len(p)))
		}
	})
	c, n := v.c, v.c.nested()
	if d.Err() == nil {
		s.check(c, d)
	}
	if d.Err() != nil {
		return d.Err()
	}
	if s.inL2 {
		n.controls = s.controls
		c.switchLevel(true)
		c.event = s.event
		c.eventRIP = s.eventRIP
		c.eventCR2 = s.eventCR2
		c.eventSoft = s.eventSoft
		c.eventHasCR2 = s.eventHasCR2
	}
	n.nestedState = s.nestedState
	c.setGIF(!s.gifClear)
	return nil
}

// check refuses a state that no VMRUN could have led to. c has the registers of the running level.
func (s *savedNesting) check(c *vcpuMem, d *snapshot.Decoder) {
	o, cr4, controls := &c.nested().offer, c.area.VMArea().CR4, s.controls
	var l2 levelState
	c.storeLevel(&l2)
	switch {
	case !o.isPage(s.hsave):
		d.Refuse("hsave", "%#x is not the address of a page", s.hsave)
	case c.hiddenEFER != 0 && (s.inL2 || s.gifClear):
		d.Refuse("in-l2", "SVM is in use, but EFER.SVME is clear")
	case !s.inL2:
	case !o.isPage(s.vmcb):
		d.Refuse("vmcb", "%#x is not the address of a page", s.vmcb)
	case !controls.sanitize(o, s.l1.efer) || controls != s.controls:
		d.Refuse("intercepts", "VMRUN does not take the controls %+v", s.controls)
	case !s.l1.offered(o, cr4) || !l2.offered(o, cr4) || s.l1.efer&x86.EFERSVME == 0 || !x86.ValidPAT(s.l1.pat):
		d.Refuse("l1-efer", "EFER, CR4 or PAT of a level has a value that this VM's processor does not take")
	}
}
