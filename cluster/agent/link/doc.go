// Package link carries the messages of cluster/core between nodes, over TLS 1.3 with mutual
// authentication by the nodes' own keys.
//
// Each node sends on the connections that it has dialed, and only receives on those that it has
// accepted. A message that cannot be sent soon is dropped, as the core expects. Block requests have
// connections of their own, on the same port (stream.go).
package link
