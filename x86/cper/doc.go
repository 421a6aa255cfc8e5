// Package cper decodes common platform error records, the form in which firmware tells
// the operating system of hardware errors that it has looked after first.
//
// Lengths in them are not trusted: a record that is cut short gives what is there. Nothing
// but String allocates, and all else obeys the rules of the nucleus, which reads records
// while it handles an NMI.
//
// Imports allowed: none.
//
// Sources: UEFI specification 2.10, appendix N "Common Platform Error Record"; ACPI
// specification 6.5, section 18.3.2.7.1 "Generic Error Data", for what surrounds them.
package cper
