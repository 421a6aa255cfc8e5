// Package nodesim tests whole nodes together, on the fake clock of testing/synctest. It has
// only tests.
//
// The API server, node, cluster member, live migration, iSCSI initiator, pools, witness and
// config store are the real ones. Simulated are the network, the nodes' disks, the iSCSI targets,
// the processor (hvtest.Fake), and guests that write numbered, checksummed blocks.
//
// A seed chooses the cluster, an administrator's actions, the faults, and their times, and
// gives the same history in every run (docs/internals/simulations.md):
//
//	RINGO_SEED=17 go test -v -run TestSeeds ./node/nodesim
package nodesim
