package nest

import (
	"fmt"
	"time"

	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86"
)

// NewShadow makes the shadow tables of a VM.
func NewShadow(s2 memory.Stage2, vm *vcpu.VMArea, f memory.GuestFormat, budget uint64) (*memory.Shadow, error) {
	t, ok := s2.(interface {
		NewShadow(memory.GuestFormat, uint64, *memory.ShadowState) (*memory.Shadow, error)
	})
	if !ok {
		return nil, fmt.Errorf("shadows of a %T: %w", s2, vcpu.ErrUnsupported)
	}
	return t.NewShadow(f, budget, &vm.Shadow)
}

// Memory is the Go side of a vCPU's Cache.
type Memory struct {
	Shadow *memory.Shadow
	Cache  *Cache
	Area   *vcpu.Area
}

// Provide makes the page available that Cache.Page has missed. It reports true if the loop may try again. Otherwise it
// makes e the stage-2 fault that the owner must serve first.
func (m *Memory) Provide(e *vcpu.Exit) bool {
	c := m.Cache
	if m.Shadow.Touch(c.missing, c.missingAccess) {
		return true
	}
	switch kind := m.Shadow.PageKind(c.missing); {
	case kind == memory.ROM && !m.Shadow.Touch(c.missing, memory.Read):
		c.missingAccess = memory.Read
	case kind != memory.RAM:
		c.holes[c.holeCount%uint(len(c.holes))] = hole{c.missing, kind}
		c.holeCount++
		return true
	}
	*e = vcpu.Exit{Kind: vcpu.KindStage2, GPA: c.missing, Write: c.missingAccess&memory.Write != 0, Control: true, Raw: e.Raw}
	return false
}

// ForgetHoles is called whenever the owner has had the vCPU, since the VM may have got more RAM meanwhile.
func (m *Memory) ForgetHoles() { m.Cache.holeCount = 0 }

// Fault serves e, a stage-2 fault of L2 under the table key. If the result is Refused, the caller reflects
// the exit, and if it is Translated, L2 continues. Otherwise e has become an exit for the owner.
func (m *Memory) Fault(key uint64, e *vcpu.Exit) memory.Translation {
	t := m.fill(key, e.GPA, e.Access())
	switch t.Outcome {
	case memory.Translated:
		m.Area.Exits[vcpu.KindStage2]++
	case memory.MissingTable:
		*e = vcpu.Exit{Kind: vcpu.KindStage2, GPA: t.GPA, Control: true, Raw: e.Raw}
	case memory.NoFrames: // admission has counted them, so this does not last
		time.Sleep(time.Millisecond)
		*e = vcpu.Exit{}
	case memory.MissingPage:
		e.GPA, e.L2Offset = t.GPA, e.GPA-t.GPA
	}
	return t
}

// Refill is called with the exit that the owner has served. If that was a fault which Fault had passed on, it maps the
// page in the shadow at once, which saves L2 a second fault.
func (m *Memory) Refill(key uint64, e *vcpu.Exit) {
	if e.Kind == vcpu.KindStage2 && !e.Emulated && !e.Control {
		m.fill(key, e.GPA+e.L2Offset, e.Access())
	}
}

func (m *Memory) fill(key uint64, gpa memory.GPA, access memory.Prot) memory.Translation {
	// VT-x maps a frame at the APIC's address that only L1's controls give a meaning.
	t, root := m.Shadow.Fill(key, gpa, access, x86.APICBaseDefault)
	if t.Outcome == memory.Translated {
		m.Area.ShadowFaults++
		m.Cache.remember(root)
	}
	return t
}

func (c *Cache) remember(root memory.ShadowRoot) {
	if root == c.roots[0] {
		return
	}
	i := 0
	for i < len(c.roots)-1 && c.roots[i].Key != root.Key {
		i++
	}
	copy(c.roots[1:], c.roots[:i])
	c.roots[0] = root
}
