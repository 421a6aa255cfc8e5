// Package heartbeat measures the links between the nodes of a cluster: each node sends about five
// packets a second to every address of every other node, and counts the replies.
//
// The results are for operators. Leases alone decide which node may run a VM (cluster/core).
//
// A Monitor has neither a clock nor a socket: times and packets go in, packets and changes come
// out. Service gives it both.
//
// A heartbeat and its answer have 33 bytes each, numbers little-endian:
//
//	 0  name of the key, 8 bytes
//	 8  sequence number
//	16  "q" for a request, "a" for its answer; "Q" and "A" from the side that accepted the key's connection
//	17  the first 16 bytes of an HMAC-SHA-256 of the rest
//
// The key is exported from the latest TLS 1.3 connection between the two nodes (RFC 8446, section 7.5), with the
// label "EXPORTER-ringo-heartbeat" and the 8-byte cluster ID as context. Its name is the beginning of its HMAC of
// the text "name". Until the peer has used it, requests are also sent under an earlier key, with the same number.
// Each number is answered once, and only under a valid key.
//
// Nodes with heartbeats offer the protocol "ringo-cluster-1-heartbeat", older ones only "ringo-cluster-1". Those
// that keep NVRAM first offer the same with "-nvram" appended.
//
// Sources: RFC 8446, section 7.5 (the keys are exported from connections by TLS 1.3);
// RFC 6479 (the window against replays).
package heartbeat
