// Package storage has a node's pools of volumes, and the backends of VMs' disks that are not LUNs:
// host devices, volumes, RAM disks, images of the bundle, boot files and the cloud-init disk.
package storage
