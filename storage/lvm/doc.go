// Package lvm reads the logical volumes of an LVM2 physical volume: linear ones, in one segment or
// in several, all of which are on that disk. It writes nothing.
//
// The disk belongs to a guest and is untrusted. Its metadata is read up to a size limit, and each
// offset in it is checked.
//
// Imports allowed: internal/limits, storage/block.
//
// Sources: Joachim Metz, "Logical Volume Manager (LVM) format specification"; a volume group
// that LVM2's tools have made.
package lvm
