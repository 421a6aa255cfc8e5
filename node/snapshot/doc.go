// Package snapshot takes snapshots of VMs, reverts to them, takes them on a schedule, clones VMs, and
// opens them for backups. A snapshot consists of volumes of pools;
// docs/internals/storage.md has their names and format.
//
// Imports allowed: api/bundle, api/v1, hv, internal/oplock, internal/wait, machine/nvram, node/errdefs,
// node/health, node/log, node/storage, node/store, node/vm, storage/block, storage/catalog,
// storage/checkpoint, storage/clusterpool, storage/pool, storage/sparse.
package snapshot
