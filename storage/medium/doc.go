// Package medium is the disk that a node boots from. It holds Ringo's image twice (A/B slots), so
// that one can be replaced while the other stays for a rollback, and GRUB's environment block,
// which selects the slot to boot. scripts/iso.sh makes such disks. One that was made without a bundle,
// the stock image, has room for one, and for the sealed key of an encrypted one.
//
// The files never move: they are overwritten in place, and no other part of the disk is ever
// written. A FAT volume that was set up by hand is only recognized.
//
// Imports allowed: storage/block, storage/fat, storage/iso9660.
package medium
