package v1

import "time"

// States of a link.
const (
	LinkUp         = "up"
	LinkLost       = "lost"
	LinkUnmeasured = "not measured"
)

// Link is the path from one node to an address of another node, as its
// heartbeats measure it.
type Link struct {
	Node      string    `json:"node" doc:"the node that has measured the link"`
	Peer      string    `json:"peer" doc:"the other node"`
	Address   string    `json:"address" doc:"address of the other node"`
	Network   string    `json:"network,omitempty" doc:"the outgoing network, as named on the measuring node"`
	State     string    `json:"state" enum:"up,lost,not measured" doc:"not measured: the other node's version has no heartbeats, or there are too few samples yet"`
	Since     time.Time `json:"since" doc:"since when the link is in this state; for a lost link, its last answer"`
	RoundTrip float64   `json:"round-trip-ms,omitempty" doc:"milliseconds; the median of the last 13 seconds"`
	Jitter    float64   `json:"jitter-ms,omitempty" doc:"mean deviation of the round trips, in milliseconds"`
	Loss      float64   `json:"loss" doc:"percent of the heartbeats that got lost in the last 13 seconds"`
}
