// Package state keeps one text on a disk, such as a node's settings, so that a
// power cut at any write leaves the old text or the new one.
//
// The disk has two slots. A text is written to the one that does not hold the
// newest, and counts from the moment at which the slot's header is written. Only
// the units that differ from the slot's last text are written.
// docs/internals/settings.md has the format. A Mirror keeps the text on several disks.
//
// Imports allowed: internal/oplock, storage/block.
package state
