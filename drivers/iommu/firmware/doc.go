// Package firmware reads what the firmware's ACPI tables say of IOMMUs: DMAR for
// VT-d, IVRS for AMD-Vi. It takes bytes and trusts none of them.
//
// Imports allowed: none.
//
// Sources: the tables as ACPICA and Linux have them, in include/acpi/actbl1.h and actbl2.h.
package firmware
