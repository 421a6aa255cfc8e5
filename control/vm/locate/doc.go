// Package locate finds and lists the VMs and tasks of a whole cluster.
//
// The cluster's state records the owner of each HA VM. Other VMs are found by asking the members, so the answer is
// current and needs no quorum. Each node also records its VMs in a replicated table. The other nodes use that
// record while the node does not answer.
package locate
