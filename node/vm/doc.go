// Package vm has the VMs of one node.
//
// A VM is an hv.VM with the node's policies around it: admission control, restart after a crash
// or a power-off, and the backends of its disks and NICs. lifecycle.go is its state machine.
// The Manager lists the VMs, the Editor changes their definitions, and HA has those that a
// cluster owns. Live migration, snapshots and clones work through Outgoing, Incoming and Hold;
// storage live migration works through DiskMove.
//
// Locks, in the order in which they are taken: the config store's, VM.op, VM.mu or Memory.mu, admission
// control's, Manager.mu.
//
// Imports allowed: api/bundle, config/settings, devices/virtio/serial, node/guestagent,
// hv, hv/cpuid, internal/oplock, internal/wait,
// machine, machine/nvram, memory, memory/backing, memory/budget, network/ether, network/switch,
// node/admission, node/errdefs, node/log, node/network, node/overcommit, node/storage,
// node/storage/san, node/store, node/terminal, storage/block, storage/catalog, storage/clusterpool,
// storage/qos, storage/relocate.
//
// Sources: ACPI Specification section 4.8.2.2.1 "Power Button".
package vm
