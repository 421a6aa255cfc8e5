// Package unlock gets a node the keys of its encrypted pools, and keeps them in memory.
//
// While a pool is locked, the Keyring tries all that needs no person: what the node has stored (vault.go), the
// other nodes (peers.go) and Tang servers. A node that has a key gives it to every other member, whatever the
// methods are, so that VMs can fail over to any of them.
//
// Imports allowed: internal/wait, storage/catalog, storage/clusterpool/remote, storage/crypt/poolkey, storage/crypt/tang.
package unlock
