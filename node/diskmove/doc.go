// Package diskmove is storage live migration: it moves a disk of a VM, which may run, to a new
// volume, a LUN or a device. It checks and prepares the destination and cleans up; vm.DiskMove
// copies the disk and changes the definition.
//
// Imports allowed: api/bundle, node/errdefs, node/log, node/storage, node/storage/hostdisk,
// node/store, node/vm, storage/block, storage/pool.
package diskmove
