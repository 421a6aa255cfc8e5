// Package scsi makes a block.Disk of a LUN on a SAN, whatever its transport: multipath, ALUA,
// persistent reservations and fencing. A Transport connects the paths, and a Link carries the commands
// of one session.
//
// Multipath: requests wait in one queue, from which the usable paths take them. A path that fails
// requeues its requests for any path.
//
// Before a write is resubmitted the target has ended the old session, by a new one at the same target
// port or by a LUN reset. So no write that the target had is executed late. A reset does not stop
// writes that are still in the network.
//
// Fencing: a disk that has reserved its LUN writes only through sessions that have registered its
// key and then found the reservation in place. Any sign of a change stops writes until that has
// been done again.
//
// A Registry is a LUN that many nodes write to at once. It has the same sessions under another
// policy: it holds no request, moves none to another path, and registers only when it is told to.
//
// Sources: SAM-5, SPC-4, SBC-3.
//
// Imports allowed: internal/scsiproto, storage/block, storage/burst.
package scsi
