// Package ft carries the checkpoints of a fault-tolerant VM from its primary to a secondary, on a
// connection that migrate.Seed has prepared. It decides nothing: when a side fails, the cluster log
// either drops the secondary or promotes it.
//
// One checkpoint is in flight at a time. The Sender copies the dirty pages during the pause, and
// compares and sends them while the guest runs. The Receiver stages a checkpoint, acknowledges it when
// it is whole, and then applies it. It keeps the state of vCPUs and devices encoded until a takeover.
//
// docs/internals/fault-tolerance.md has the invariants, the failure cases and the format of the stream.
//
// Imports allowed: hv, hv/migrate, internal/oplock, memory, memory/budget, snapshot.
package ft
