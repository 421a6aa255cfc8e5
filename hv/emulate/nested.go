package emulate

// This file emulates for L2, the guest of a hypervisor (L1) in the VM.

import (
	"errors"
	"fmt"

	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86/insn"
)

// errRefused says that L1's tables forbid an access.
var errRefused = errors.New("the inner hypervisor's stage-2 table forbids the access")

// secondStage is the insn.Stage2 of L2.
type secondStage struct {
	nester vcpu.Nester
	space  *memory.Space // faults L1's tables in; nil where that must not wait

	refused vcpu.L2Fault // the last access that was refused
}

// Translate implements insn.Stage2.
func (s *secondStage) Translate(linear, gpa uint64, access insn.Access, table bool) (uint64, error) {
	e := vcpu.Exit{Write: access&insn.AccessWrite != 0, Fetch: access&insn.AccessFetch != 0}
	const tries = 8 // each level may be missing, and be evicted again
	for range tries {
		t := s.nester.Translate(memory.GPA(gpa), e.Access())
		switch {
		case t.Outcome == memory.Translated:
			return uint64(t.GPA), nil
		case t.Refused():
			s.refused = vcpu.L2Fault{Linear: linear, GPA: memory.GPA(gpa), Access: e.Access(), Walk: table, Result: t}
			return 0, errRefused
		case s.space == nil:
			return 0, insn.ErrAgain
		}
		if err := s.space.Demand(t.GPA, memory.Read); err != nil {
			return 0, fmt.Errorf("the inner hypervisor's stage-2 table at %#x: %w", uint64(t.GPA), err)
		}
	}
	return 0, insn.ErrAgain
}

func (s *secondStage) inL2() bool { return s.nester != nil && s.nester.InL2() }

// InL2 reports whether the vCPU runs an inner guest.
func (c *Emulator) InL2() bool { return c.machine.second.inL2() }

// current returns the translation of the running level: nil for L1.
func (s *secondStage) current() insn.Stage2 {
	if !s.inL2() {
		return nil
	}
	return s
}

// useLevel prepares the emulation of an exit's instruction for the running level.
//
// The backend has checked the exit against L1's intercepts, but L2 may have replaced the instruction
// since. So only one is executed that causes the same exit.
func (m *machine) useLevel(e *vcpu.Exit) {
	if m.second.nester == nil {
		return
	}
	m.second.refused.Result = memory.Translation{}
	m.insn.Paging.Stage2, m.insn.Only = m.second.current(), nil
	if m.insn.Paging.Stage2 == nil {
		return
	}
	m.insn.Only = &m.only
	switch e.Kind {
	case vcpu.KindPIO:
		m.only = insn.Intercept{Kind: insn.InterceptStringPort, Number: e.Size, Write: e.Write}
	case vcpu.KindCR:
		m.only = insn.Intercept{Kind: insn.InterceptCR, Number: e.CR, Write: e.Write}
	case vcpu.KindInsn:
		m.only = insn.Intercept{Kind: insn.InterceptInert}
	default:
		m.only = insn.Intercept{}
	}
}

// reflectFault ends an instruction with L1's exit if L1's tables have refused one of its accesses.
func (c *Emulator) reflectFault(e *vcpu.Exit) bool {
	s := &c.machine.second
	if !s.refused.Result.Refused() {
		return false
	}
	s.nester.ReflectFault(s.refused)
	e.Emulated = true
	return true
}
