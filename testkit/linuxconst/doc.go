// Package linuxconst compares the constants of registers, MSRs, the VMCS, the
// VMCB and CPUID with their counterparts in Linux's headers. The other tests
// and the device models use the constants of the code that they test, so a
// wrong one would pass them.
//
// Constants are matched by name, never by value. A line comment "Linux: NAME"
// names the counterpart, and may be a C expression. Without one, the names must
// be equal but for their prefixes, case and underscores. In a file of
// registers, a constant without a counterpart must say "Linux: none".
//
// Imports allowed: none.
package linuxconst
