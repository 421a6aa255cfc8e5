// Package schedule runs the backup jobs of a node.
//
// # No queue
//
// A subject is one VM in one job. Each subject has a record in a replicated table, which says when its last good
// backup began. The VM is due once the job's schedule has had a time since then. A job therefore catches up by
// itself after a failover, a migration, a restart or an outage of its target. A user's request for a backup is an
// entry in a second table, and so follows the VM too.
//
// # Which VM
//
// Records and requests are filed under the VM's ID, and under its name below level 0.5. When a VM gets its ID, its
// node copies the record. The names in a job's definition are bound to IDs in a third table; see binding.go.
//
// # Who writes a record
//
// The node that has a VM backs it up, and writes its records. When the VM moves, the new node adopts them. A
// record whose job or VM is gone is deleted only after departureTime, since the VM may be about to appear
// elsewhere. A node without a lease deletes none.
//
// The progress of a backup is an amendment of its record: all nodes know it, but only the VM's node stores it. After
// its start, a node therefore waits up to startPatience for complete tables, so that it does not act on stale records.
//
// # A run
//
// The Scheduler compares the records with the jobs and this node's VMs at every tick, and starts a run for each
// job with due VMs. A run takes one VM at a time, and jobs that share a target take turns. For each VM it makes
// the backup, verifies a share of the stored data, and prunes. It prunes even after a failed backup, because the
// target may be full. Tests of backups run separately, one at a time.
//
// A job's summary covers the runs of all nodes for one scheduled time, or for one request; see Summaries.
//
// The package only schedules. A Host, which package jobs implements, does the work.
package schedule
