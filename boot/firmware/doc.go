// Package firmware has the firmware of guests: Debian's builds of OVMF, SeaBIOS and SeaVGABIOS,
// unmodified. scripts/install.sh puts them into the folder images, compressed and with their
// licences, after it has checked them against images/SHA256SUMS.
//
// Machine version ringo-3 always has these very builds. Another one could lack Secure Boot, or
// change what a guest has measured.
//
// Imports allowed: boot/firmware/secureboot.
package firmware
