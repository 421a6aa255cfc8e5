// Package member is a node's part in a cluster: it keeps the cluster's log on a volume,
// talks to the other members, and has the node run the VMs that the cluster gives it.
//
// A cluster is made by Create on its first node. Another node gets an invitation from any
// member, and joins with it. What a node must know to find its cluster again is on its
// disk (docs/internals/cluster.md).
//
// Imports allowed: api/keys, node, cluster/agent, cluster/core, hv, storage.
package member
