// Package migrate is the protocol of live migration: it sends a running VM over a connection
// between two nodes.
//
// The source describes the VM (Hello), and the destination answers with all failures of its
// precheck at once. Then the source pre-copies memory and disks while the VM runs, in rounds: each
// sends the data dirtied during the one before. When a round would fit into the allowed downtime,
// the VM is frozen, and the remaining data and its state follow.
//
// Data that does not change, such as snapshots, goes before the first round (Part). A stopped VM has no
// rounds, and its state is its NVRAM.
//
// Exactly one side resumes the VM:
//
//   - Until the source has sent "go", the destination never runs the VM, and discards it when the
//     connection ends.
//   - After "go", the source keeps the VM frozen until it knows whether the destination has
//     committed (Incoming.Activate). If the connection ends before the answer, the migration is in
//     doubt, and the source asks on new connections (Ask). The destination records each outcome,
//     and never commits a migration that was unknown to it when asked.
//
// For an HA VM the source sends "hold" in the place of "go". The cluster log then commits or aborts
// the migration, whatever happens to the connection.
//
// Further connections may share the content of the rounds (fanOut, fanIn).
//
// With post-copy, the memory of a guest that does not converge stays behind at the switchover. The
// destination fetches it (fetcher) from the source (PageServer) on two further connections, which
// have no part in the commit.
//
// The caller must authenticate and encrypt the connection.
//
// Imports allowed: hv, internal/jsonscan, internal/limits, internal/oplock,
// internal/wait, internal/yamltext, memory, memory/budget.
package migrate
