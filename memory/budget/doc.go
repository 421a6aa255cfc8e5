// Package budget has the accounts on which the host's own memory is charged to its owner: a
// VM, a pool, the network stack, the API.
//
// An owner takes bytes before it allocates what a guest, a client or the size of its data
// decides, and gives them back when it drops its last reference. It counts what it keeps alive;
// the garbage collector's headroom is the node's business.
//
// A cache can also borrow memory that nobody needs now, and gives it back when it is asked (loans.go).
//
// Imports allowed: none.
package budget
