// Package try runs a node or a whole cluster in this PC's QEMU, for "ringoctl try". It creates the
// disks, keys and bundles, and for a cluster the network and the arrays.
//
// Imports allowed: api/bundle, api/client, frontend/facts, api/keys, api/v1, ctl/try/emulator,
// ctl/workstation, network/cable, network/qemunet, storage/iscsi/memtarget, internal/shell.
package try
