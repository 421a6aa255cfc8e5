// Package qemutests runs Ringo and its guests in emulated machines: each
// Case says which machine, which bundle and which script of the
// console, and Run carries it out and gives a verdict.
//
// QEMU plays machines with AMD-V, Bochs those with VT-x. Bochs has no way to
// load a kernel itself, so the image goes onto a CD with GRUB (scripts/iso.sh).
//
// The emulators run in process groups of their own, at most two at once, each
// with a time limit, and are always ended by the one that started them. The
// whole console of each is kept in build/qemu-tests/NAME.log.
//
// The cases are in package cases.
package qemutests
