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
//   - Shadow, the stage-2 tables for the guests of a hypervisor in the VM;
//   - Model, which finds missing TLB flushes in debug runs.
//
// The package builds and tests on plain Linux; the image hands it the nucleus's frames
// as a PageAllocator.
//
// The races of paging, and their remedies:
//
//   - A read misses the frame of a page that has content: it looks again under the lock; only Absent and Zero are
//     zeros.
//   - A swap slot is reused during a migration's read: each write gives the chunk a new version, and the read is
//     repeated.
//   - Evict, touch, evict: the older write lands last: the chunk stays its evictor's until the write has ended.
//   - A discard during a load, and then reuse: the discard ends the load, which then commits nothing.
//   - The uplink's receiver waits for a page whose iSCSI answer is queued behind it: foreign threads never wait.
//   - Requests hold pins while they wait for frames: pins hold 4 KiB each, and a request first takes of a quota of
//     half the minimum.
//   - The pages of one instruction evict each other: a page stays for 0.5 to 1 s after its fault.
//   - Unmapping needs a table, and no frame is free: tables and records come from the VM's overhead, not from the
//     pool.
//   - The VM stops with swap I/O in flight: buffers are the node's, and an extent stays held until its I/O has
//     ended.
//
// Imports allowed: internal/nospec, internal/oplock.
//
// Lock order: a dirty log, Hotplug or the Reclaimer; then dirtyLogs, then slotList; then a chunk; then a Movable, an eviction, the loadSet, the recordStore, or the locks of a
// Backing; then Shadow.flushing, Table.change and Table.walkers. No chunk is locked while the CPUs are flushed or a frame is waited for.
//
// Sources: AMD APM volume 2 section 15.25 "Nested Paging"; Intel SDM volume
// 3C section 29.3 "The Extended Page Table Mechanism (EPT)".
package memory
