// Package locate finds and lists the VMs and tasks of a whole cluster.
//
// The cluster's state has the owner of each HA VM. For any other VM the members are asked, so the answer is
// current and needs no quorum. Each node also records its VMs in a replicated table, from which the others
// list them while it does not answer.
package locate
