// Package mmc is the command set of a guest's CD and DVD drive, whether that is on SATA or on SCSI. It moves no data:
// a Reply says what the controller has to do.
//
// Imports allowed: devices, devices/scsi/sense.
//
// Sources: SCSI Multi-Media Commands 6 (MMC-6); SCSI Primary Commands 3 (SPC-3).
package mmc
