// Package state is the replicated state of a cluster: its members, its HA VMs with their owners and
// epochs, and a copy of each member's other VMs. Package storage/catalog has its cluster pools.
//
// It changes only by a Change from the Raft log, in log order, so it is the same on every node. A
// change names the version that it is based on and is refused if that is stale; a duplicate or late
// change has no effect.
//
// Each time a VM gets an owner it also gets an epoch, a number never used before in this cluster.
// The epoch is the key by which the VM's LUNs are fenced.
//
// Imports allowed: api/errcode, internal/cpuclaim, internal/release, internal/vmid, storage/catalog.
package state
