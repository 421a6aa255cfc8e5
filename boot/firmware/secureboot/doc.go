// Package secureboot enrolls Microsoft's certificates of 2023 in an image of OVMF's variable flash,
// while no firmware runs on it, and requests the firmware's setup there. The guest may have written anything to that image.
//
// The files in certificates are Microsoft's public certificates, as Debian's package
// python3-virt-firmware 26.9-1 has them. TestCertificates pins their SHA-256 fingerprints.
//
// Imports allowed: none.
//
// Sources: UEFI Specification, "Signature Database"; EDK II's VariableFormat.h and SystemNvDataGuid.h.
package secureboot
