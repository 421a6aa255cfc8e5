// Package pe writes the header that makes x86-64 code an EFI image.
//
// Imports allowed: none.
//
// Sources: Microsoft's "PE Format"; UEFI specification 2.10, section 2.1.1 "UEFI Images".
package pe
