// Package load samples what the VMs of a node use, and keeps two hours of history.
//
// Imports allowed: api/bundle, api/v1, control/event, memory/budget, node, node/admission,
// node/health, node/log, node/network, node/overcommit, node/vm, storage/block.
package load
