// Package locate finds and lists the VMs and tasks of a whole cluster.
//
// The cluster's state records the owner of each HA VM. Other VMs are found by asking the members, so the answer is
// current and needs no quorum. While a member does not answer, its inventory in the cluster's state stands in. Below
// level 0.5 there are no inventories, and each node records its VMs in a replicated table instead.
package locate
