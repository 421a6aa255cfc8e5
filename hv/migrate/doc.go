// Package migrate is the protocol of live migration: it sends a running VM over a connection between two nodes.
// docs/internals/migration-protocol.md has the messages and the failure cases.
//
// The steps:
//  1. The source describes the VM (Hello), and the destination answers with all failures of its precheck at once.
//  2. Data that does not change, such as snapshots, is sent (Part).
//  3. The source pre-copies memory and disks while the VM runs, in rounds: each sends the data dirtied during the one
//     before.
//  4. When a round would fit into the allowed downtime, the VM is frozen, and the remaining data and its state
//     follow.
//  5. The source sends "go", and the destination commits (Incoming.Activate).
//
// A stopped VM has no rounds, and its state is its NVRAM.
//
// The invariant is that at most one side resumes the VM:
//   - Until the source has sent "go", the destination never runs the VM, and discards it when the connection ends.
//   - After "go", the source keeps the VM frozen until it knows whether the destination has committed. If the
//     connection ends before the answer, the migration is in doubt, and the source asks on new connections (Ask). The
//     destination records each outcome, and never commits a migration that was unknown to it when asked.
//
// For an HA VM the source sends "hold" instead of "go". The cluster log then commits or aborts the migration,
// whatever happens to the connection.
//
// With post-copy, the memory of a guest that does not converge stays on the source at the switchover. The destination
// fetches it on two further connections, which have no part in the commit.
//
// The files by topic:
//   - the two ends: source, precopy, destination;
//   - the wire: message, content, ranges, compress, parts, heartbeat;
//   - an outcome in doubt: ask, outcome;
//   - several connections for the rounds: fanout, fanin;
//   - post-copy: pageserver on the source, fetcher on the destination;
//   - the switch port's state: network; fault tolerance's secondaries: secondary;
//   - limits: throttle, charge.
//
// The caller must authenticate and encrypt the connection.
//
// Imports allowed: hv, internal/jsonscan, internal/limits, internal/oplock,
// internal/wait, internal/yamltext, memory, memory/budget.
package migrate
