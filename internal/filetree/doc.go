// Package filetree serves mounted file systems by internal/fileproto. It runs in the helper VM (cmd/filesinit), and
// needs nothing but folders, so tests run it on any Linux.
//
// It shows the file systems one by one, and also as the guest has put them together: by its /etc/fstab, or as C:. Paths
// are resolved here and not by the kernel, so that a link to /usr leads to the guest's /usr. The file systems are
// read-only, so nothing changes between a check and a use.
//
// What cannot be read is named. In particular, a folder on which the guest mounts something that is missing here does
// not appear as empty.
//
// Imports allowed: internal/fileproto.
package filetree
