// Package core is the state machine of a cluster member: it decides which HA VMs run on this node
// and, on the leader, which node owns each VM.
//
// It does no I/O and reads no clock. The caller passes the time with every input (Tick, Receive,
// Written and so on) and carries out the output of Take, in order. So a test simulates hours of
// faults in seconds, and a seed repeats them exactly.
//
// Why a VM never runs twice:
//
//   - The Raft log names the owner of each VM, and the epoch. No other node may run it.
//   - The owner runs it only within its lease, which the leader renews. The lease counts from when
//     the node sent its request, and ends early by a margin. The command Extend carries its end, at
//     which the VMs must stop by themselves. So a node that loses quorum stops its VMs.
//   - The leader confirms with a quorum that it still leads (ReadIndex) between receiving a request
//     and granting it. So no lease granted by an earlier leader began after its election.
//     That holds too when a leader hands over, since its successor is elected like any other.
//   - The leader fails over the VMs of a node only when that node's lease, plus a margin, has
//     expired by the leader's clock. Until that decision is applied, it grants the node no lease;
//     and a grant names the log index that the node must have applied.
//   - While HA is suspended, an owner runs its VMs beyond its lease. The state refuses to take them
//     from it until it has confirmed the end, or the suspension has expired by every clock.
//   - The one exception is the takeover by a secondary, which waits for no lease. The old primary may
//     still compute, but it releases no output that this secondary has not acknowledged.
//
// Package state has the replicated state, package place chooses nodes.
//
// Imports allowed: api/errcode, cluster/core/place, cluster/core/state, internal/cpuclaim, memory/backing.
package core
