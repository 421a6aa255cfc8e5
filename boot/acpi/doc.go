// Package acpi makes the guest's ACPI tables: RSDP, RSDT, XSDT, FADT, FACS, MADT and a DSDT, with the addresses of
// boot/layout. It also makes the MP tables, for systems without ACPI. The tables of a Q35 are relocatable, so that the
// guest's firmware can place them.
//
// The machine always is in ACPI mode (no SMI command port), has a fixed
// hardware power button, a PM timer, a reset register and the legacy devices.
//
// Imports allowed: boot/acpi/aml, boot/layout, memory, x86.
//
// Sources: ACPI Specification 6.3, chapters 5 "ACPI Software Programming
// Model", 4 "ACPI Hardware Specification" and 8 "Processor Configuration and
// Control"; Intel MultiProcessor Specification 1.4, chapter 4 "MP Configuration
// Table".
package acpi
