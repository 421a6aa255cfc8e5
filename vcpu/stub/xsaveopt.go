package stub

import (
	"bytes"
	"errors"

	"ringo/x86"
)

// XSAVEOPT writes no component that is in its initial state or has not changed since it
// came from the same image; XSTATE_BV then says what the image means (SDM volume 1,
// section 13.9 "Operation of XSAVEOPT"). The stubs that take out a guest's extended state
// have XSAVE, which becomes XSAVEOPT where the processor has it: the instructions differ in
// the last byte.
//
// A component counts as unchanged by the address of its image, so the image must not
// change between XRSTOR and XSAVEOPT but to what the registers hold.
var (
	xsave    = []byte{0x48, 0x0F, 0xAE, 0x27} // XSAVE64 [RDI]
	xsaveopt = []byte{0x48, 0x0F, 0xAE, 0x37}
)

// stubSize is how much of a stub's text replaceXSAVE looks at.
const stubSize = 1024

// errNoXSAVE says that a stub is not what replaceXSAVE expects.
var errNoXSAVE = errors.New("no XSAVE64 [RDI] in the stub")

// OptimizeXSAVE gives XSAVEOPT to the stubs that begin at starts, if the processor has it.
func OptimizeXSAVE(cpuid func(leaf, subleaf uint32) (eax, ebx, ecx, edx uint32), patch Patch, starts ...uintptr) error {
	if !hasXSAVEOPT(cpuid) {
		return nil
	}
	for _, start := range starts {
		if err := patch.Edit(start, start+stubSize, replaceXSAVE); err != nil {
			return err
		}
	}
	return nil
}

// replaceXSAVE finds the first XSAVE of a stub and has XSAVEOPT written over it.
func replaceXSAVE(stub []byte, patch func(at int, code []byte) error) error {
	at := bytes.Index(stub, xsave)
	if at < 0 {
		return errNoXSAVE
	}
	return patch(at, xsaveopt)
}

// hasXSAVEOPT asks CPUID; the processor has XSAVE.
func hasXSAVEOPT(cpuid func(leaf, subleaf uint32) (eax, ebx, ecx, edx uint32)) bool {
	eax, _, _, _ := cpuid(x86.CPUIDXSAVE, 1)
	return eax&x86.CPUIDDS1EAXXSAVEOPT != 0
}
