// Package filevm runs the helper VMs in which Linux reads the file systems of a backup or a snapshot. Ringo is one address
// space, so it parses no guest's NTFS, XFS or btrfs itself. docs/internals/file-restore.md has the design.
//
// A helper boots the driver pack's kernel with cmd/filesinit. It has no NIC, and is none of the node's VMs: it has no
// definition, does not migrate, and ends with a live restart.
//
// The guest has written the disks, so all that comes from a helper is hostile input.
package filevm
