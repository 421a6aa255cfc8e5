// Package label erases what says how a disk is used. Every command that gives a disk a new format calls it first, so
// that no reader takes the disk for what it was.
//
// Each label that Ringo knows lies in one of three places of a disk or partition:
//
//   - The first MiB has the MBR and the GPT, the boot medium's ISO 9660 descriptors, the first copy of a plain pool's
//     superblock and of a node's settings, both headers of a LUN, a local pool's catalog, and the headers of swap and
//     of a quorum disk.
//   - The middle has the second copy of a node's settings.
//   - The last MiB has the second copy of the GPT and of a plain pool's superblock.
//
// A new format must keep its labels there. The labels of slabs stay, since only their LUN's header leads to them.
//
// Imports allowed: storage/block, storage/part.
package label
