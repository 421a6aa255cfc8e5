package vmxnet3

// makesFragments reports whether a NIC may be emulated by QEMU 7.2, which sends IP fragments instead of TCP segments.
// QEMU offers only revision 1.
func makesFragments(revisions uint32) bool { return revisions == 1 }
