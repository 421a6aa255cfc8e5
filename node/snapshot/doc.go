// Package snapshot has the snapshots of VMs, and the operations that are built on them. A snapshot consists of volumes
// of pools; docs/internals/storage.md has their names and format.
//
//   - Manager lists, takes, reverts, moves and deletes snapshots.
//   - Clones copies VMs and templates.
//   - Hibernation saves a VM's memory as a snapshot, and resumes from it.
//   - Exports opens a VM at one instant, for backups and replicas.
//   - Housekeeper follows the schedules, deletes expired snapshots and cleans up after failures.
//
// The last four use the Manager. They do not use each other, and the Manager uses none of them.
package snapshot
