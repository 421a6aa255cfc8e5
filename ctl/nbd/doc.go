// Package nbd is a server of the Network Block Device protocol, written from its specification (doc/proto.md of the
// NBD project). It knows nothing of Ringo: an Export says where the bytes come from.
//
// It speaks the fixed newstyle handshake, simple and structured replies, and metadata contexts. It has no TLS, since it
// serves a Unix socket, and no extended headers.
//
// # A connection
//
// One goroutine reads the requests, and a few workers answer them in any order.
//
//  1. A backend may be a network away, and charges for each request. So a read that continues the previous one joins it,
//     unless a worker has taken that already. Nothing is read that the client has not asked for.
//  2. Data moves in pieces. A connection holds one piece for each worker and one more, whatever the client requests.
//  3. The server has no cache, and answers a write only when the backend has it. So a flush on one connection covers the
//     completed writes of all, which is the promise of NBD_FLAG_CAN_MULTI_CONN.
package nbd
