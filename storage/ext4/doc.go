// Package ext4 reads ext2, ext3 and ext4 file systems: extents and block maps, large directories,
// inline data, symbolic links. It writes nothing.
//
// After a crash the newest metadata, and with data=journal the newest data, are in the journal.
// Open finds out which blocks those are; each is then read from there.
//
// The disk belongs to a guest and is untrusted. Each FS reads a limited amount of metadata, keeps a
// limited amount of it in memory, and every structure that could form a cycle has a depth limit.
//
// Imports allowed: internal/limits, storage/block.
//
// Sources: Linux documentation, "ext4 Data Structures and Algorithms", with its chapter
// "Journal (jbd2)".
package ext4
