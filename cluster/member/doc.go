// Package member makes a node a member of a cluster: it keeps the Raft log on a volume, talks to
// the other members, and runs the HA VMs that the cluster assigns to the node.
//
// Create makes a cluster on its first node. Another node gets an invitation from any member, and
// joins with it. The bootstrap config, from which a node finds its cluster again, is on its disk
// (docs/internals/cluster.md).
package member
