// Package ahcitest is a guest's driver for an AHCI controller, for tests. All that it remembers is
// in the guest's memory.
//
// Imports allowed: devices/diskio/diskiotest, memory.
//
// Sources: Serial ATA Advanced Host Controller Interface 1.3.1, sections 3, 4.2, 5.5 and 10;
// Serial ATA Revision 3.0, section 10.3; ATA/ATAPI Command Set 2; SCSI Multi-Media Commands 6.
package ahcitest
