// Package peer is what the benchmark and the hypervisor that it compares Ringo
// with say to each other. The peer is KVM with QEMU on Debian's kernel, booted
// in the emulated machine that also runs Ringo, so that both are measured with
// the same clock, processor and guests.
//
// The benchmark puts its jobs into the RAM disk (initramfs.Peer). The first
// process there, command peer/host, carries them out one after another and
// prints what the guests print and a line with a Result for each.
// Grow counts the web servers that a machine can run, for either side.
package peer
