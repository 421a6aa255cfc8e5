// Package rollback applies changes of a node's networks, and undoes those that cut the node off.
//
// A change of a network with the role management or heartbeat is on trial. It takes effect after
// a delay, so that the answer and the cluster's log get out first. It is kept once the node has been
// reached again and has all its former contacts in the cluster, and rolled back after a time limit.
// A restart begins the trial again.
package rollback
