// Package nodesim tests whole nodes together, on the fake clock of testing/synctest. It has
// only tests.
//
// The API server, node, cluster member, live migration, iSCSI initiator, pool and config
// store are the real ones. Simulated are the network, the nodes' disks, the iSCSI targets,
// the processor (hvtest.Fake), and guests that write numbered, checksummed blocks.
//
// A seed chooses the cluster, an administrator's actions, the faults, and their times. The
// order of goroutines that are runnable at the same instant is Go's, so a seed that fails may
// need several runs to fail again:
//
//	RINGO_SEED=17 go test -count 20 -run TestSeeds ./api/nodesim
//
// Imports allowed: none outside its tests.
package nodesim
