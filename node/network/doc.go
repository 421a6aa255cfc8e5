// Package network has a node's virtual networks: their switches and bonds, the ports and MAC
// addresses of VMs, and the node's own addresses with what uses them (listeners, LLDP, NTP).
//
// Imports allowed: api/bundle, config/settings, machine, network/ether, network/lacp, network/lldp,
// network/sntp, network/stack, network/switch, node/admission, node/errdefs, node/health,
// node/inventory, node/log.
package network
