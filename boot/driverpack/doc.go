// Package driverpack reads and writes the driver pack: the kernel and the initramfs of driver VMs, and a second
// initramfs for the helper VM that reads the files in backups.
//
// A pack is appended to a bundle or an image, and may be followed by zeros, so it is read from its end:
//
//	notices    plain text: the licences, and where the source is
//	kernel     an ELF file with a PVH entry, in chunks
//	initramfs  a cpio archive, in chunks
//	reader     the helper's cpio archive, compressed by zstd, in chunks; it may be absent
//	manifest   JSON
//	trailer    the sizes of pack and manifest, the CRC-32 of all before the trailer, and the
//	           version, as 32-bit little-endian numbers; then the magic
//
// A chunk is 256 KiB, compressed as one S2 block. A VM's start decompresses the chunks one by one, which
// is far cheaper than the kernel's own decompression, and the host keeps no unpacked copy.
//
// The version covers this layout and all that Ringo and the init agree on. It changes only if an older
// image cannot run the pack, and an image reads at least the version of the release before it.
//
// Imports allowed: none.
package driverpack
