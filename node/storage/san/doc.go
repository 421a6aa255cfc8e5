// Package san has the LUNs that a node uses, and their SCSI-3 persistent reservations. Each LUN is
// open at most once. A LUN that a VM writes to is reserved before the VM's first read; for an HA VM
// the cluster's Guard does that, and so fences the LUN against the VM's earlier owners.
//
// Imports allowed: api/bundle, internal/oplock, node/errdefs, node/health, node/log,
// node/storage/hostdisk, storage/block, storage/iscsi.
package san
