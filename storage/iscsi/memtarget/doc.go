// Package memtarget is a small iSCSI target whose LUN is in memory. It listens on loopback or on an
// in-memory network. It is the SAN of "ringoctl try --nodes" and of tests, which can inject a fault
// at any PDU. Where targets differ it answers as LIO does, unless a field of Target says otherwise.
//
// Sources: RFC 7143, SPC-4, SBC-3.
//
// Imports allowed: storage/iscsi/pdu.
package memtarget
