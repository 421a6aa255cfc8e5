// Package diskmove is storage live migration: it moves a disk of a VM, which may run, to a new
// volume, a LUN or a device. It checks and prepares the destination and cleans up; vm.DiskMove
// copies the disk and changes the definition.
package diskmove
