package vmx

import "ringo/x86/vmcs"

// guestInstructions are the secondary controls without which instructions of
// the CPUID features named are #UD in a guest, whatever the host has.
var guestInstructions = [...]struct {
	control  uint32
	features []string
}{
	{vmcs.SecondaryRDTSCP, []string{"rdtscp", "rdpid"}},
	{vmcs.SecondaryINVPCID, []string{"invpcid"}},
	{vmcs.SecondaryXSAVES, []string{"xsaves"}},
	{vmcs.SecondaryUserWait, []string{"waitpkg"}},
}

// hidden names the CPUID features that guests do not have because their
// control is off, or because the processor gets them wrong.
func (p *processor) hidden() []string {
	names := p.wrong()
	for _, g := range guestInstructions {
		if !p.secondary(g.control) {
			names = append(names, g.features...)
		}
	}
	return names
}
