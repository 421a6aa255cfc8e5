// Package pvscsirom is the option ROM of the PVSCSI adapter: a UEFI driver, without which the pinned OVMF cannot boot from
// it. The driver offers the Extended SCSI Pass Thru protocol, and OVMF's own drivers for SCSI buses and disks do the rest.
//
// The driver is only for Ringo's machines. They have no IOMMU, so it gives the adapter physical addresses. It polls for one
// command at a time, and so leaves nothing under way when the system takes the adapter over.
//
// Firmware measures the driver into PCR 2. A change of its bytes would lock out guests that have sealed a key to that.
//
// Imports allowed: boot/pe, x86/asm.
//
// Sources: UEFI specification 2.10, sections 14.4 "EFI PCI I/O Protocol", 14.4.21 "PCI Option ROMs" and 15.7 "Extended SCSI
// Pass Thru Protocol"; Linux's drivers/scsi/vmw_pvscsi.h.
package pvscsirom
