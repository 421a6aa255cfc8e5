// Package fileproto is the protocol by which a helper VM (cmd/filesinit) hands out the files of a guest's disks. The
// node passes its stream of files on to ringoctl. docs/internals/file-restore.md has the format.
//
// A connection carries one Request and its answer, both as frames. The answer is a Listing, a stream of files, or an
// Error.
//
// The guest has written the disks, and may have taken over the helper by them. So whatever this package reads is
// checked: each size has a limit, each name is one element of a path, and no path occurs twice in a stream.
//
// Imports allowed: none.
package fileproto
