// Package vmxnet3 drives VMware's paravirtual NIC, with the features of its revision 1.
//
// Imports allowed: drivers/dma, drivers/nicio, drivers/pci, network/ether, network/offload,
// network/packet.
//
// Sources: VMware publishes no specification. The interface follows the Linux kernel's
// drivers/net/vmxnet3/vmxnet3_defs.h and upt1_defs.h.
package vmxnet3
