// Package guestcheck is the workload of the self-test's Linux guest, and its protocol: each side sends
// JSON values by vsock. The guest begins with a Hello, and answers each Request with a Reply. It powers
// off when the host closes the connection.
//
// Imports allowed: none.
package guestcheck
