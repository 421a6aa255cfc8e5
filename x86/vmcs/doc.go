// Package vmcs has the constants of VT-x: the fields and controls of a VMCS, exit reasons, instruction
// errors and capability MSRs.
//
// Imports allowed: none.
//
// Sources: Intel SDM volume 3C, chapter 25 "Virtual Machine Control Structures"; volume 3D, appendices
// A to C.
package vmcs
