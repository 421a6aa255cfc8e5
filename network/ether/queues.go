package ether

// QueueStats counts the frames of one pair of a NIC's queues. A frame that is segmented on the
// way counts once.
type QueueStats struct{ Sent, Received uint64 }

// Multiqueue is a Link that counts by queue.
type Multiqueue interface {
	Queues() []QueueStats
}
