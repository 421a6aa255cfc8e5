// Package agent runs cluster/core with a real clock, a disk, connections to the other nodes, and
// this node's VMs.
//
// One goroutine owns the core. The journal, the connections and each VM have their own goroutines,
// which post events to it.
package agent
