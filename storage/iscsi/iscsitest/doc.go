// Package iscsitest is a small iSCSI target for tests, on loopback or on a Network in
// memory. It can be told to misbehave at any PDU. Where targets differ it answers as LIO
// does, unless a field of Target says otherwise. StartTgt and StartLIO run real targets.
//
// Sources: RFC 7143, SPC-4, SBC-3.
//
// Imports allowed: storage/iscsi/pdu.
package iscsitest
