package vmx

import "ringo/x86/emulator"

// wrong names the CPUID features that the processor gets wrong.
//
// In Bochs 2.7 XSAVEC puts the YMM component not behind the image's header but
// behind the SSE component, 160 bytes too early, and so over the header. The
// XRSTOR that follows finds zeros in their place, or a header that it refuses, upon
// which Linux makes all registers zero without a word to the program.
func (p *processor) wrong() []string {
	if p.revision() == emulator.BochsRevision {
		return []string{"xsavec"}
	}
	return nil
}

// speculates reports whether the processor is a real one, of which vulnerabilities are worth a word.
func (p *processor) speculates() bool { return p.revision() != emulator.BochsRevision }
