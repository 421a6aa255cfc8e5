// Package hostdisk has the disks of the host and their partitions: their enumerated and stable
// names, who uses each, and the rule that no VM gets one with a pool or a node's settings.
//
// Imports allowed: api/bundle, node/errdefs, node/inventory, node/log, storage/block, storage/part,
// storage/pool, storage/qos, storage/clusterpool/slab, storage/state, storage/swap, internal/shell.
package hostdisk
