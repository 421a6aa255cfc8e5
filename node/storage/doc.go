// Package storage has a node's pools of volumes, and the backends of VMs' disks that are not LUNs:
// host devices, volumes, RAM disks, images of the bundle, boot files and the cloud-init disk.
//
// Imports allowed: api/bundle, boot, config/cloudinit, hv, internal/oplock, memory, memory/budget,
// node/admission, node/errdefs, node/health, node/storage/hostdisk, storage/block, storage/catalog,
// storage/clusterpool, storage/imagefile, storage/pool, storage/qcow2, storage/ram, storage/clusterpool/slab.
package storage
