// Package imagetest writes the images that qemu-img cannot make: the deltas and exports of ESXi, and the checkpoints of
// Hyper-V. The tests of package diskimage check the ESXi images against qemu-img, which can read them.
//
// Imports allowed: none.
//
// Sources: VMware, Virtual Disk Format 5.0; [MS-VHDX].
package imagetest
