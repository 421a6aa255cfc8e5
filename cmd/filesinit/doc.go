// Filesinit is the init of the helper VM that reads the files in a backup or a snapshot. It finds the file systems on the
// VM's disks, mounts them read-only, and serves them to Ringo by internal/fileproto. docs/internals/file-restore.md has
// the design.
//
// The disks take writes, which Ringo keeps in memory. So Linux can replay journals, and LVM can activate any volume.
//
// cmd/mkdrivers puts it into an initramfs with /modules (see internal/linuxinit), and with Debian's blkid and lvm.
package main
