// Package nvmetest is a guest's driver for an NVMe controller, for tests. All that it remembers is
// in the guest's memory.
//
// Imports allowed: devices/diskio/diskiotest, memory.
//
// Source: NVM Express Base Specification, Revision 1.4, sections 3.1, 4 and 7.6.
package nvmetest
