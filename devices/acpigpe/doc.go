// Package acpigpe is a block of 64 general-purpose events, by which devices make the guest run
// a method of its DSDT.
//
// Imports allowed: devices, snapshot.
//
// Source: ACPI specification 6.5, section 4.8.5 "Generic Hardware Registers".
package acpigpe
