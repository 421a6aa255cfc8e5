// Package secureboot enrolls Microsoft's certificates of 2023 in an image of OVMF's variable flash,
// while no firmware runs on it. The guest may have written anything to that image.
//
// The files in certificates are Microsoft's public certificates, as Debian's package
// python3-virt-firmware 26.9-1 has them. TestCertificates pins their SHA-256 fingerprints.
//
// Imports allowed: boot/firmware/varstore.
//
// Sources: UEFI Specification, "Signature Database".
package secureboot
