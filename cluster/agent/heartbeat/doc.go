// Package heartbeat measures the links between the nodes of a cluster: each node sends about five packets a second to
// every address of every other node, and counts the replies.
//
// The results are for operators. Leases alone decide which node may run a VM (cluster/core).
//
// A Monitor has neither a clock nor a socket: times and packets go in, packets and changes come out. Service gives it
// both.
//
// Packets are authenticated with a key that is exported from the latest TLS connection between the two nodes. Each
// sequence number is answered once, and only under a valid key. docs/internals/cluster-formats.md has the format.
//
// Sources: RFC 8446, section 7.5 (the keys are exported from connections by TLS 1.3);
// RFC 6479 (the window against replays).
package heartbeat
