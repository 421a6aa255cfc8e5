// Package posted is the posted-interrupt descriptor, the memory through which
// CPUs give interrupts to a virtual processor of VT-x while it runs, and the
// steps by which they and its owner share it.
//
// Everything here obeys the rules of the nucleus's fast path, and may be called
// on any CPU unless it says otherwise.
//
// Imports allowed: none.
//
// Sources: Intel SDM volume 3C, section "Posted-Interrupt Processing" with the
// table "Format of Posted-Interrupt Descriptor"; Intel Virtualization Technology
// for Directed I/O, section "Posted Interrupt Descriptor (PID)", for what
// surrounds the bit that the processor itself knows.
package posted
