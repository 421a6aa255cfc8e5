// Package scsi has a guest's SCSI disks and CD drives. A controller, such as virtio-scsi or PVSCSI, adds only its rings.
//
// The package touches no guest memory, and submits nothing. Bus.Execute decodes one step of a command, and says what
// the controller has to do: end the command, or give a block.Request to a disk. A step can be executed again, so a
// controller may hold a failed request, and saves an unfinished command without its progress.
//
// Locks: Unit.mu and Bus.mu are each taken alone, and nothing is called under them.
//
// Imports allowed: devices, devices/diskio, devices/scsi/mmc, devices/scsi/sense, snapshot, storage/block.
//
// Sources: SCSI Architecture Model 4 (SAM-4); SCSI Primary Commands 3 (SPC-3); SCSI Block Commands 3 (SBC-3).
package scsi
