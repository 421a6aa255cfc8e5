// Package unlock obtains the keys of a node's encrypted pools, and keeps them in memory.
//
// While a pool is locked, the Keyring tries every source that needs no person: the node's stored secrets (vault.go),
// the other nodes (peers.go) and Tang servers. A node that has a key gives it to every other member, whatever the
// pool's unlock methods are, so that VMs can fail over to any of them. While a pool is unlocked, the
// Keyring tries its Tang servers daily (bindings.go).
//
// Imports allowed: internal/wait, storage/catalog, storage/clusterpool/remote, storage/crypt/poolkey, storage/crypt/tang.
package unlock
