// Package inventory writes down what a machine has, in the plain text that a user sends
// when something does not work (docs/reference/hardware.md): the processor by its numbers, the
// firmware's memory map and ACPI tables, the devices on PCI. Nothing in it tells one
// machine of a series from another.
//
// It reads through functions that its user gives it, so that tests describe machines that
// nobody has.
//
// Imports allowed: drivers/pci, internal/pcinames, x86.
//
// Sources: Intel SDM volume 2A, "CPUID", and volume 3D, appendix A "VMX Capability
// Reporting Facility"; AMD APM volume 2, section 15.30 "SVM Related MSRs", and volume 3,
// appendix E; ACPI Specification 6.5, section 5.2.6 "System Description Table Header" and
// table "Address Range Types"; PCI Local Bus Specification 3.0, section 6.2.5 "Base
// Addresses".
package inventory
