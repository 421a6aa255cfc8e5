// Package memory holds guest-physical memory: address types, the contracts of
// frames, stage-2 tables and device access, and what implements them:
//
//   - Table, the stage-2 table of four levels; memory/npt and memory/ept give
//     it the vendors' entry formats;
//   - Space, a VM's slots with a record per frame: faults, access from Go,
//     pins, quick ways for devices, and frames that are given back;
//   - paging of a dynamic Space, by its Backing: working sets, eviction, loads, large
//     pages, hot-add; and the Remote pages of a post-copy migration;
//   - Movable, a slot that follows a PCI BAR;
//   - the dirty logs of a Space;
//   - Model, which finds missing TLB flushes in debug runs.
//
// The package builds and tests on plain Linux; the image hands it the nucleus's frames
// as a PageAllocator.
//
// Imports allowed: internal/oplock.
//
// Lock order: a dirty log, Hotplug or the Reclaimer; then dirtyLogs, then slotList; then a chunk; then a Movable, an eviction, the loadSet, the recordStore, or the locks of a
// Backing; then Table.change, then Table.walkers. No chunk is locked while the CPUs are flushed or a frame is waited for.
//
// Sources: AMD APM volume 2 section 15.25 "Nested Paging"; Intel SDM volume
// 3C section 29.3 "The Extended Page Table Mechanism (EPT)".
package memory
