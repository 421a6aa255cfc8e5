// Package iscsi is an iSCSI initiator: a unit of a target is a block.Disk. Connections
// come from whoever uses it, so that it runs over Ringo's own TCP/IP and over that of
// the machine that tests it.
//
// A disk has a path for each portal of its target, with one session of one connection.
// Requests wait in one queue, from which the paths that are there take them. A path
// that fails gives back what it had, to be submitted again by any path. Nothing waits
// for a target without an end: a connection that is silent is given up and made anew.
//
// Before a write is submitted again the target has ended the old session, because a new
// one has the same ISID at the same target port, or because the unit was reset. So no write
// that the target had comes late. A reset does not stop those still in the network.
//
// A disk that has reserved its unit writes only by sessions that have registered its key
// and then found the reservation in place. Any sign of a change stops writes until that
// has been done again.
//
// Targets are strangers until they have authenticated: nothing that they say is used as
// a length, a place or a tag before it was compared with what was asked.
//
// Sources: RFC 7143, RFC 1994; SAM-5, SPC-4, SBC-3 (SCSI commands, sense data).
//
// Imports allowed: storage/block, and the packages below this one.
package iscsi
