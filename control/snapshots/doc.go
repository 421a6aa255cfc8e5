// Package snapshots has the operations on snapshots and clones of VMs.
package snapshots
