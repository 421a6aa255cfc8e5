// Package part has ranges of disks as disks of their own, and the tables that
// say where they lie: GPT, read and written, and MBR, read.
//
// A GPT is written so that at any moment one of its two copies is whole, and
// one whole copy is enough to read it.
//
// Imports allowed: internal/limits, storage/block, storage/layer.
//
// Sources: UEFI specification, chapter 5 "GUID Partition Table (GPT) Disk
// Layout".
package part
