// Package ftvm runs a node's part of the fault-tolerant VMs, as the cluster log lists them. It sends checkpoints to
// each secondary of a VM that runs here, and keeps the secondaries that are placed here. Package hv/ft carries the
// checkpoints, and the leader chooses the secondaries.
//
// Neither side acts on a suspicion. The primary proposes to drop the secondary, the secondary proposes its
// promotion, and the log takes whichever comes first:
//
//   - A secondary is marked as protected only after it has acknowledged a checkpoint.
//   - From that proposal on, the primary releases unacknowledged output only once the log has dropped it.
//   - A secondary runs only when the log has promoted it, from the last checkpoint that it has.
//
// So a false suspicion costs a pre-copy, and never lets two instances be observed. docs/internals/fault-tolerance.md
// has the failure cases.
package ftvm
