package vmx

import (
	"fmt"
	"slices"
	"strings"

	"ringo/x86/vmcs"
)

// eptCapabilities are the bits that this backend looks at, in the manual's
// order.
var eptCapabilities = [...]struct {
	name   string
	bit    uint64
	needed bool
}{
	{"page walks of length 4", vmcs.CapEPTWalk4, true},
	{"write-back paging structures", vmcs.CapEPTWriteBack, true},
	{"2-MByte EPT pages", vmcs.CapEPT2M, false},
	{"1-GByte EPT pages", vmcs.CapEPT1G, false},
	{"INVEPT", vmcs.CapINVEPT, true},
	{"EPT accessed and dirty flags", vmcs.CapEPTAccessed, false},
	{"single-context INVEPT", vmcs.CapINVEPTSingle, false},
	{"all-context INVEPT", vmcs.CapINVEPTAll, false},
	{"INVVPID", vmcs.CapINVVPID, false},
	{"single-context INVVPID", vmcs.CapVPIDSingle, false},
	{"all-context INVVPID", vmcs.CapVPIDAll, false},
}

// buildEPT is the value of IA32_VMX_EPT_VPID_CAP less what counts as absent,
// if it has what the extended page tables here are made of.
func buildEPT(capability uint64, without []string) (uint64, error) {
	var missing []string
	v := capability
	for _, c := range eptCapabilities {
		if slices.Contains(without, c.name) {
			v &^= c.bit
		}
		if c.needed && v&c.bit == 0 {
			missing = append(missing, fmt.Sprintf("%q (bit mask %#x)", c.name, c.bit))
		}
	}
	switch {
	case missing != nil:
		return 0, fmt.Errorf("EPT without %s in IA32_VMX_EPT_VPID_CAP %#x: %w",
			strings.Join(missing, ", "), capability, ErrNoControl)
	case v&(vmcs.CapINVEPTSingle|vmcs.CapINVEPTAll) == 0:
		return 0, fmt.Errorf("INVEPT of no known type in IA32_VMX_EPT_VPID_CAP %#x: %w", capability, ErrNoControl)
	}
	return v, nil
}
