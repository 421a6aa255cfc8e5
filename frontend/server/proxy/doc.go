// Package proxy connects a node to the APIs of other nodes. It forwards
// requests, implements peers.Transport, and carries live migrations. Each
// request carries a token of its user, or a keys.Assertion if the user comes
// from a directory.
package proxy
