// Package diskboot does for a VM without a kernel of its own what a boot loader on its
// disk would do: it finds the boot configuration of the Linux that is installed there, and
// gives the kernel, the initial RAM disk and the command line that it chooses. For a VM with UEFI, it finds the loaders
// that need a boot entry.
//
// It reads the disk and never writes to it. What it reads is the guest's, and so untrusted; storage/ext4 and
// boot/loader/grub set the limits.
//
// Imports allowed: boot/firmware/varstore, boot/image, boot/loader, boot/loader/extlinux, boot/loader/grub, storage/block,
// storage/ext4, storage/fat, storage/lvm, storage/part.
package diskboot
