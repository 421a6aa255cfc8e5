// Mkdrivers makes the driver pack (boot/driverpack) from Debian's kernel, firmware and LVM, as
// "scripts/install.sh drivers" unpacks them, and from the programs cmd/driverinit and cmd/filesinit.
//
//	mkdrivers -from build/cache/drivers -init build/driverinit -files-init build/filesinit -o build/ringo.drivers
//
// It also writes the pack's notices, to the same name with ".txt".
package main
