// Package servertest gives tests a node that serves its API on this machine's
// own address: the fake machine of nodetest, with a pool, a network, two VMs,
// and users ann, who administers, oli, who operates, and vic, who views. With a
// Network, nodes and clients connect in memory, so that a test can run under
// testing/synctest.
//
// Sources: the same as for frontend/server and nodetest.
package servertest
