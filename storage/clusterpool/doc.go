// Package clusterpool is one node's use of the cluster pools, and of a local pool. The catalog says who may write each
// volume, and which of its legs are current. This package opens volumes accordingly, and proposes the changes that it
// needs to the catalog.
//
// An open volume is a stack of layers:
//
//	storage/pool                 the volume's private pool: thin extents and snapshots
//	storage/crypt                encryption, in an encrypted pool (volumekey.go)
//	storage/clusterpool/mirror   the legs and their checksums
//	storage/clusterpool/slab     the slabs of each leg
//	storage/clusterpool/route    the routes to their LUNs
//
// A volume is open either for its one owner (owned.go), or for readers on any number of nodes (shared.go). In both cases
// a legSet holds its legs.
//
// # The life of an owned volume
//
//  1. Acquire (hold.go). The catalog makes this node the owner, in a new epoch. If the last owner has not released the
//     volume cleanly, the same entry retires that owner's routes. A failover has done this step already.
//  2. Wait for the fence (legSet.own). No leg is read until the retired routes to it are closed. A leg that stays
//     unreachable or unfenced is dropped, provided that another one is usable.
//  3. Write the headers of the legs (stamp.go), flush what the last owner has left, and load the write-intent bitmap.
//     After a crash the mirror equalizes each active region before its first read.
//  4. Open the private pool (content.go). From here on the volume takes requests.
//  5. Maintain it (maintain.go). The owner reserves slabs ahead of its writes (space.go), stores checksums, drops legs
//     that fail (monitor.go), brings them back or replaces them (plan.go, repair.go), and scrubs (scrub.go).
//  6. Release (owned.close). The owner closes the private pool, stores the checksums, flushes, clears the bitmap, and
//     waits until no write is in doubt. If all of that succeeds, the release is drained. Otherwise it is undrained, and the
//     next owner fences as after a crash.
//
// A live migration replaces steps 6 and 1. The source freezes the volume (freeze.go), the catalog hands it over without
// a fence, and the destination, which has followed the journal, takes it up (vmdisk.go).
//
// A private pool may also hold small volumes of other names, which then need no slab (embed.go, embedread.go).
//
// A volume that nobody uses gets a temporary owner for its repair or its scrub (housekeeping.go).
//
// # Invariants
//
//   - Each update that an owner proposes carries its epoch. The catalog refuses it once the volume has another owner.
//   - An epoch is never used again after the node has given the volume up, even if the catalog has not heard of that
//     yet (Manager.spent).
//   - A write is answered without a leg only after the catalog has dropped that leg, and the headers of the other legs
//     say so. So neither a takeover nor an adoption takes a stale leg for current.
//   - A slab is labelled before the private pool can use it. So the LUNs alone describe all stored data.
//   - A bit of the write-intent bitmap is cleared only while no leg is stale, and after its region's data and checksums
//     are stable.
//   - A reader never writes. It reports the damage that it finds, and leaves the repair to an owner.
//
// # Locks
//
// A volume's lock (Manager.lock) is the outermost. It serializes opening and closing that volume, and is held across
// I/O. Inside it come owned.reporting, then owned.updating, then stamper.mu. owned.updating is held across each update
// of the catalog. A write that needs space waits for it, so its holder must never wait for the private pool.
//
// Manager.mu and legSet.mu protect only maps and lists, and are never held across I/O. A read, or a write to space that
// the volume already has, takes none of these locks.
//
// docs/internals/cluster-pools.md has the promises and the failure cases. Package pooltest runs nodes without a cluster,
// for tests.
//
// Imports allowed: internal/background, internal/lazyregexp, internal/limits, internal/oplock, internal/release, internal/vmid, internal/wait,
// memory/budget, storage/block, storage/catalog,
// storage/clusterpool/fenceprobe, storage/layer, storage/clusterpool/mirror, storage/pool, storage/ram,
// storage/clusterpool/remote, storage/clusterpool/route, storage/clusterpool/slab, storage/clusterpool/unlock, storage/crypt, storage/crypt/poolkey,
// storage/crypt/xts, storage/label, storage/state.
package clusterpool
