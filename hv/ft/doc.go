// Package ft carries the checkpoints of a fault-tolerant VM from its primary to a secondary, on a
// connection that migrate.Seed has prepared. It decides nothing: when a side fails, the cluster log
// either drops the secondary or promotes it.
//
// One checkpoint is in flight at a time. The Sender copies the dirty pages during the pause, and
// compares and sends them while the guest runs. The Receiver stages a checkpoint, acknowledges it when
// it is whole, and then applies it. It keeps the state of vCPUs and devices encoded until a takeover.
//
// A message has a kind (1 byte), a length (4 bytes, little-endian) and a body of whole records. A
// record has a tag (1 byte) and unsigned varints; see records.go. The primary speaks first.
//
// Imports allowed: hv, hv/migrate, internal/oplock, memory, memory/budget, snapshot.
package ft
