// Package lun makes a LUN for cluster pools of a sparse file on an NFS 4.1 share. A write without FUA stays in the
// server's cache until a flush. If the server may have lost that cache, the registration ends, and the user repeats
// the writes that it has not flushed (cache.go).
//
// NFS has no reservations, so Registry builds them from client IDs. Each key is a client of its own, whose owner
// ID has the key in it, and only its session writes. To preempt a key, another node presents that owner ID with a
// new verifier. To the server the client has restarted, so it ends the old session (RFC 8881, section 18.35.4).
// Linux does that only when no request of that client is running, which is the proof that a fence needs. The RFC
// does not demand it, so ProbeDrain tests a server before it is used.
//
// A server does not list its clients, so the keys are also names in the LUN's directory, ringo-lun-NUMBER:
//
//	data         the content
//	id-RANDOM    an empty file, which gives the LUN its name; the others are hard links to it
//	key-KEY      a registered key. Its node stops writing when that is gone, so that it cannot keep a fence waiting
//	retired-KEY  a key whose writes may still be running. The next Evict of any node ends them
//	holder-KEY   the holder of the reservation
//	server-KEY-ID  the server at which a key was registered. No other server can fence it
//
// Evict replaces the clients of its keys whether they are listed or not.
// docs/internals/nfs.md has the invariants and the failure cases.
//
// Imports allowed: internal/wait, storage/block, storage/burst, storage/layer, storage/nfs, storage/nfs/nfs4,
// storage/nfs/proto, storage/nfs/rpc, storage/share.
package lun
