package vcpu

import "ringo/x86"

// steps are the kinds whose instruction Run steps over.
var steps = [NumKinds]bool{
	KindPIO:       true,
	KindCPUID:     true,
	KindRDMSR:     true,
	KindWRMSR:     true,
	KindHLT:       true,
	KindPAUSE:     true,
	KindXSETBV:    true,
	KindHypercall: true,
}

// Steps reports whether Run steps over the instruction of an exit of this kind.
func (k Kind) Steps() bool { return k < NumKinds && steps[k] }

// Complete puts the results of the exit that the caller passes to Run again into
// the guest's general registers, and reports whether Run steps over the
// instruction. What else an exit sets, as XSETBV does XCR0, is the backend's.
func (e *Exit) Complete(gpr *[x86.NumGPR]uint64) (step bool) {
	if e.Emulated {
		return false
	}
	switch e.Kind {
	case KindPIO:
		if e.String {
			return false
		}
		if !e.Write {
			e.PutIn(&gpr[x86.RAX])
		}
	case KindRDMSR:
		gpr[x86.RAX], gpr[x86.RDX] = uint64(uint32(e.Data)), e.Data>>32
	}
	return e.Kind.Steps()
}

// PlainPort reports whether the exit is an IN or OUT that the caller has left to Run to complete.
func (e *Exit) PlainPort() bool { return e.Kind == KindPIO && !e.String && !e.Emulated && !e.Cancel }

// PutIn merges the result of a plain IN into RAX. One of 32 bits clears the upper
// half, as every 32-bit write does.
func (e *Exit) PutIn(rax *uint64) {
	switch e.Size {
	case 1:
		*rax = *rax&^0xFF | e.Data&0xFF
	case 2:
		*rax = *rax&^0xFFFF | e.Data&0xFFFF
	default:
		*rax = e.Data & 0xFFFFFFFF
	}
}
