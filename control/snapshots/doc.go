// Package snapshots takes, reverts and deletes snapshots of VMs, and clones
// VMs.
package snapshots
