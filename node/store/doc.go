// Package store is a node's config store.
//
// The node's configuration is one ringo.yaml, which begins as a copy of the bundle's. Config has it in memory, and a Tx
// changes it. Store writes it to the disk that node.state names, together with the migration records, the device
// inventory, the identities and NVRAM of VMs, the changes of users, and rotated keys. At the next start it is merged
// with the bundle, which may have changed too. docs/internals/settings.md has the format.
package store
