// Package iscsi is an iSCSI initiator: a LUN of a target is a block.Disk. The caller supplies the
// connections, so that it runs over Ringo's own TCP/IP and over that of the machine that tests it.
//
// Multipath: a disk has a path for each portal of its target, with one session of one connection.
// Requests wait in one queue, from which the usable paths take them. A path that fails requeues its
// requests for any path. Every wait for a target is bounded: a silent connection is dropped and
// reopened.
//
// Before a write is resubmitted the target has ended the old session, by session reinstatement (the
// same ISID at the same target port) or by a LUN reset. So no write that the target had is executed
// late. A reset does not stop writes that are still in the network.
//
// Fencing: a disk that has reserved its LUN writes only through sessions that have registered its
// key and then found the reservation in place. Any sign of a change stops writes until that has
// been done again.
//
// A Registry is a LUN that many nodes write to at once. It has the same sessions under another
// policy: it holds no request, moves none to another path, and registers only when it is told to.
//
// Targets are untrusted: no length, offset or tag from a target is used before it was checked
// against the request.
//
// Sources: RFC 7143, RFC 1994; SAM-5, SPC-4, SBC-3 (SCSI commands, sense data).
//
// Imports allowed: storage/block, storage/iscsi/pdu.
package iscsi
