// Package passthrough shows a guest PCI functions of the host. Their BARs are mapped into the guest,
// and their DMA reaches its RAM through the IOMMU. Configuration space and the MSI-X table are emulated,
// so that the guest changes nothing that the host depends on: it can turn bus mastering on, choose a
// kind of interrupts, and have the function reset. A trusted guest can also write the vendor's own
// registers, and tune read requests and the completion timeout. A driver VM can enable the virtual
// functions that the host has planned.
//
// Imports allowed: devices, devices/pci, internal/passthrough, memory, snapshot.
//
// Source: PCI Express Base Specification 5.0, chapter 7 "Software Initialization and Configuration".
package passthrough
