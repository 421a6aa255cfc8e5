package svm

// Before Zen 3, VMRUN, VMLOAD and VMSAVE compare RAX with the host's reserved ranges before they are
// intercepted, and raise #GP for one in there, although it is a guest's address (Linux,
// svm_gp_erratum_intercept). So #GP is intercepted while L1 has SVM turned on.

import (
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/x86"
)

// cpuidAddressCheck is SvmeAddrChk in leaf 8000_000AH EDX: the intercept comes first.
const cpuidAddressCheck = 1 << 28 // Linux: none

// exitGP handles an intercepted #GP, as part of the loop. It leaves one that the erratum may have caused to Go, and
// raises any other in the guest.
func (c *vcpuMem) exitGP() (nucleus.Verdict, bool) {
	ctl, s := &c.vmcb.Control, &c.vmcb.Save
	if !c.inL2 && s.CPL == 0 && ctl.ExitInfo1|ctl.ExitIntInfo&EventV|s.RAX%pageSize == 0 {
		c.reason = reasonSuspectGP
		return nucleus.VerdictExit, true
	}
	c.area.CountFast(vcpu.KindException)
	c.raise(x86.VectorGP, true, uint32(ctl.ExitInfo1))
	return 0, false
}

// resolveGP decodes the instruction that raised a suspect #GP. VMRUN, VMLOAD and VMSAVE are turned into their own
// exits, and any other instruction gets its #GP. It reports true if e is a stage-2 fault that the owner must serve
// first.
func (v *VCPU) resolveGP(e *vcpu.Exit) bool {
	c, code := v.c, ExitInvalid
	n, ok := v.length(e)
	v.tries = 0
	if e.Kind == vcpu.KindStage2 {
		return true
	}
	if ok {
		switch string(v.fetch.Bytes()) {
		case "\x0F\x01\xD8":
			code = ExitVMRUN
		case "\x0F\x01\xDA":
			code = ExitVMLOAD
		case "\x0F\x01\xDB":
			code = ExitVMSAVE
		}
	}
	if code == ExitInvalid {
		c.raise(x86.VectorGP, true, 0)
		return false
	}
	c.vmcb.Control.ExitCode, c.vmcb.Control.NRIP = uint64(code), advance(&c.vmcb.Save, uint64(n))
	c.again, c.resumeLen = 1, n
	return false
}
