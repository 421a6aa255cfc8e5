// Package guestcheck has the workload that the self-test runs in its Linux
// guest, and the protocol that drives it.
//
// Both sides send JSON values over vsock. The guest begins with a Hello, and
// answers each Request with a Reply. It powers off when the host closes the
// connection.
//
// Imports allowed: none.
package guestcheck
