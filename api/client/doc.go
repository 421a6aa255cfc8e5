// Package client is the other end of the API, for programs in Go: ringoctl, tests, and
// one day the nodes among themselves.
//
// Imports allowed: api/keys, api/v1.
//
// Sources: docs/reference/api.md.
package client
