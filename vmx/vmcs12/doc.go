// Package vmcs12 is VT-x as an inner hypervisor (L1) sees it: the VMCS that it keeps for its guest (L2),
// its capability MSRs, and the checks of its VM entries. Nothing here depends on the host's processor.
// The run loop in the nucleus calls the methods, so they follow its rules.
//
// Imports allowed: vcpu, x86, x86/vmcs.
//
// Sources: Intel SDM volume 3C, chapter 27 "VM Entries"; volume 3D, appendix A "VMX Capability Reporting
// Facility"; Hypervisor Top Level Functional Specification, "Nested Virtualization".
package vmcs12
