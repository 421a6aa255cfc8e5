// Package iscsi is an iSCSI initiator: a LUN of a target is a block.Disk. The caller supplies the connections, so that
// it runs both over Ringo's own TCP/IP and over the host's in tests.
//
// Multipath, ALUA and fencing are in storage/scsi. A disk has a path for each portal of its target, with one session of
// one connection. Every wait for a target is bounded: a silent connection is dropped and reopened. A path always has
// the same ISID, so that a login at the same target port ends its old session (session reinstatement).
//
// Targets are untrusted: no length, offset or tag from a target is used before it was checked against the request.
//
// Sources: RFC 7143, RFC 1994.
//
// Imports allowed: storage/block, storage/burst, storage/iscsi/pdu, storage/scsi.
package iscsi
