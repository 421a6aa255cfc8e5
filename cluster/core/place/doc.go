// Package place chooses nodes for VMs, at start, in a failover and for load balancing, by the load
// that each node would have afterwards.
//
// Imports allowed: internal/cpuclaim, memory/backing.
package place
