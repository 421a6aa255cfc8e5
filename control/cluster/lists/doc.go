// Package lists lists the pools, the volumes and the networks of all members of a cluster.
//
// What the members share is listed once. Each list comes with the names of the members that did not answer.
package lists
