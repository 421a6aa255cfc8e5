// Package proxy connects a node to the APIs of other nodes. It forwards requests, implements
// peers.Transport, and carries live migrations. A request goes with a token of its user, or
// with a keys.Assertion for the user of a directory.
package proxy
