// Package inventory describes a machine in the plain text that a user sends when something does not work
// (docs/reference/hardware.md): the processor's CPUID and MSRs, the firmware's memory map and ACPI tables, and the PCI
// devices. It contains nothing that tells one machine of a series from another.
//
// It reads through functions that the caller supplies, so that tests can describe any machine.
//
// Imports allowed: drivers/pci, internal/pcinames, x86.
//
// Sources: Intel SDM volume 2A, "CPUID", and volume 3D, appendix A "VMX Capability
// Reporting Facility"; AMD APM volume 2, section 15.30 "SVM Related MSRs", and volume 3,
// appendix E; ACPI Specification 6.5, section 5.2.6 "System Description Table Header" and
// table "Address Range Types"; PCI Local Bus Specification 3.0, section 6.2.5 "Base
// Addresses".
package inventory
