// Package route keeps a node's routes to the LUNs of the cluster pools, and holds and repeats
// requests across their changes. A route is direct, under a reservation key of its own, or
// redirected through a peer.
//
// One procedure serves for the start, for lost and returning paths, for conflicts and for
// redirection (change.go):
//
//  1. Hold new requests, drain the connections that work, give up the others.
//  2. Register the next key, or connect to a peer.
//  3. Commit the route, which retires the old one.
//  4. If a write is unanswered, wait until the old route is closed.
//  5. Repeat the requests of those volumes that the log still gives to this node.
//
// A LUN with a volatile cache loses writes when it restarts, or the peer that forwards to it does. Either ends the
// route. So a queue keeps each write until a flush has covered it (kept.go), and repeats it after a change of the route,
// before the next flush (replay.go). Reads get the kept data meanwhile. Users of a port thus never see a loss: a flush
// that succeeds covers all their earlier writes.
//
// Each node with a direct route also closes retired routes, whichever node they belong to (close.go),
// and forwards the requests of peers (forward.go).
//
// Imports allowed: internal/oplock, internal/wait, memory/budget, storage/block, storage/burst, storage/catalog,
// storage/clusterpool/remote, storage/layer.
package route
