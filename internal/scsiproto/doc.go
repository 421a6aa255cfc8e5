// Package scsiproto has the encodings of SCSI that the host's drivers (drivers/scsi) and the SAN initiator
// (storage/scsi) share: operation codes, status codes, sense data and READ CAPACITY.
//
// It does not say what an error means, or when a command is repeated. A local disk has one path and is waited for,
// whereas a LUN on a SAN has other paths and other initiators. So each of the two has rules of its own.
//
// Imports allowed: none.
//
// Sources: SCSI Architecture Model - 5 (SAM-5), SCSI Primary Commands - 5 (SPC-5), SCSI Block Commands - 4 (SBC-4).
package scsiproto
