package vmx

import (
	"ringo/memory"
	"ringo/vcpu"
	"ringo/vcpu/nest"
	"ringo/x86"
	"ringo/x86/vmcs"
)

var _ vcpu.Nester = (*nestedVCPU)(nil)

// nestedVCPU is the Go side of a vCPU with two levels.
type nestedVCPU struct {
	*VCPU
	n      *nestedMem
	memory nest.Memory
}

// Run implements vcpu.VCPU. It does the Go side's work for nesting itself, so that only ordinary exits reach the owner.
func (v *nestedVCPU) Run(e *vcpu.Exit) error {
	if v.c == nil {
		return vcpu.ErrClosed
	}
	v.complete(e)
	v.memory.ForgetHoles()
	for {
		var err error
		if v.poll == nil {
			err = v.enter()
		} else {
			err = v.enterAgain(v.enterPolling())
		}
		if err != nil {
			return err
		}
		if !v.serve(e) {
			v.c.leaveState()
			return v.report(e)
		}
	}
}

// complete takes the owner's result for the last exit, which may be an entry of an MSR list or a fault of L2.
func (v *nestedVCPU) complete(e *vcpu.Exit) {
	n := v.n
	if e.Raw[0] == uint64(vmcs.ExitReasonMSRLoading) {
		n.answer, n.listed.value = vcpu.MSRDone, e.Data
		if e.Emulated {
			n.answer = vcpu.MSRFault
		}
		*e = vcpu.Exit{}
	}
	v.begin(e)
	if e.Kind.Steps() || e.Kind == vcpu.KindStage2 && e.Emulated {
		n.completed()
	}
	if n.phase == phaseL2 && n.v12.UsesEPT() {
		v.memory.Refill(n.v12.EPTP, e)
	}
}

// serve reports true if the loop may continue. Otherwise e is an exit for the owner.
func (v *nestedVCPU) serve(e *vcpu.Exit) bool {
	switch n := v.n; n.reason {
	case reasonAgain:
		return true
	case reasonSync:
		v.memory.Shadow.Sync()
		return true
	case reasonPage:
		*e = vcpu.Exit{}
		return v.memory.Provide(e)
	case reasonShadowFault:
		n.reason = reasonExit
		fill(v.c, e)
		t := v.memory.Fault(n.v12.EPTP, e)
		if t.Refused() {
			access := n.exit.qualification & (eptRead | eptWrite | eptFetch | eptLinearValid | eptFinal)
			n.exitForEPT(n.v12.LinearAddress, e.GPA, access, t)
		}
		return t.Refused() || t.Outcome == memory.Translated
	case reasonListedMSR:
		*e = vcpu.Exit{Kind: vcpu.KindRDMSR, MSR: n.listed.index, Raw: [4]uint64{uint64(vmcs.ExitReasonMSRLoading)}}
		if n.phase != phaseExiting {
			e.Kind, e.Write, e.Data = vcpu.KindWRMSR, true, n.listed.value
		}
		n.exitLength = 0 // there is no instruction
	default:
		fill(v.c, e)
	}
	return false
}

// eptBits converts rights or an access to the bits in the exit qualification of an EPT violation.
func eptBits(p memory.Prot) (bits uint64) {
	if p&memory.Read != 0 {
		bits |= eptRead
	}
	if p&memory.Write != 0 {
		bits |= eptWrite
	}
	if p&memory.Exec != 0 {
		bits |= eptFetch
	}
	return bits
}

// exitForEPT begins the exit for an access that L1's tables refuse.
func (n *nestedMem) exitForEPT(linear uint64, gpa memory.GPA, access uint64, t memory.Translation) {
	n.v12.LinearAddress, n.v12.PhysicalAddress = linear, uint64(gpa)
	if t.Outcome == memory.Reserved {
		n.beginExit(vmcs.ExitReasonEPTMisconfiguration, 0)
	} else {
		n.beginExit(vmcs.ExitReasonEPTViolation, access|eptBits(t.Rights)<<eptRightsShift)
	}
}

// Inject implements vcpu.VCPU. An event for L2 that L1 intercepts becomes an exit to L1.
func (v *nestedVCPU) Inject(ev vcpu.Event) error {
	switch n := v.n; {
	case v.c == nil, n.phase == phaseL1, ev.Type == vcpu.EventNMI, ev.Type == vcpu.EventNone:
	case n.phase != phaseL2:
		if ev.Type != vcpu.EventException {
			return errBusy
		}
		return nil // an entry of an MSR list has faulted, which complete learns from the Exit
	case ev.Type == vcpu.EventInterrupt && n.interceptsInterrupts():
		n.exitForInterrupt(ev.Vector)
		return nil
	case ev.Type == vcpu.EventException:
		var qualification uint64
		if ev.Vector == x86.VectorPF {
			qualification = ev.CR2
		}
		if n.exceptionExits(ev.Vector, ev.ErrorCode, qualification) {
			return nil
		}
	}
	return v.VCPU.Inject(ev)
}

// InL2 implements vcpu.Nester.
func (v *nestedVCPU) InL2() bool { return v.n.inL2() }

// Translate implements vcpu.Nester.
func (v *nestedVCPU) Translate(gpa memory.GPA, access memory.Prot) memory.Translation {
	if n := v.n; n.inL2() && n.v12.UsesEPT() {
		return v.memory.Shadow.Translate(n.v12.EPTP, gpa, access)
	}
	return memory.Translation{Rights: memory.RWX, GPA: gpa}
}

// ReflectFault implements vcpu.Nester (SDM volume 3C, section 28.2.1).
func (v *nestedVCPU) ReflectFault(f vcpu.L2Fault) {
	access := f.Access
	if access != memory.Read && !f.Walk { // a walk reads the entry that it writes
		access &^= memory.Read
	}
	bits := eptBits(access) | eptLinearValid
	if !f.Walk {
		bits |= eptFinal
	}
	if v.n.phase == phaseL2 {
		v.n.exitForEPT(f.Linear, f.GPA, bits, f.Result)
	}
}

// ReflectDebug implements vcpu.Nester. An intercepted #DB changes no debug register (section 28.1).
func (v *nestedVCPU) ReflectDebug(cause uint64) bool {
	return v.n.exceptionExits(x86.VectorDB, 0, cause)
}

// ReadMSR implements vcpu.Nester. IA32_FEATURE_CONTROL is as a firmware leaves it.
func (v *nestedVCPU) ReadMSR(number uint32) (uint64, vcpu.MSRResult) {
	if number == x86.MSRFeatureControl {
		return featureControlLock | featureControlVMX, vcpu.MSRDone
	}
	if value, ok := v.n.caps.MSR(number); ok {
		return value, vcpu.MSRDone
	}
	return 0, vcpu.MSRUnknown
}

// WriteMSR implements vcpu.Nester. All are read-only.
func (v *nestedVCPU) WriteMSR(number uint32, _ uint64) vcpu.MSRResult {
	if _, r := v.ReadMSR(number); r == vcpu.MSRUnknown {
		return r
	}
	return vcpu.MSRFault
}

// ResetNesting implements vcpu.Nester.
func (v *nestedVCPU) ResetNesting(bool) {
	n := v.n
	n.nestedState, n.l2TLB, *n.l2TPR() = nestedState{}, l2TLB{}, 0
	n.shadowLive, n.checked = false, false
	n.switchLevel(phaseL1)
}
