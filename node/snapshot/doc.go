// Package snapshot takes snapshots of VMs, reverts to them, and clones VMs. A snapshot consists of
// volumes of pools; docs/internals/storage.md has their names and format.
//
// Imports allowed: api/bundle, api/v1, hv, internal/oplock, node/errdefs, node/log, node/storage,
// node/store, node/vm, storage/block, storage/catalog, storage/checkpoint, storage/pool.
package snapshot
