package mitigation

// SpecCtrlFeatures names the CPUID features that need SPEC_CTRL. A backend hides them if
// it does not keep a guest's apart from the host's.
func SpecCtrlFeatures() []string {
	return []string{
		"spec_ctrl", "intel_stibp", "ssbd", "ibrs", "stibp", "ibrs_always", "stibp_always",
		"ibrs_preferred", "ibrs_same_mode", "amd_ssbd", "psfd",
	}
}
