package vmxnet3

import (
	"ringo/internal/locked"
	"ringo/network/ether"
)

// counters are a queue's statistics, in the order in which the driver reads them. Linux has no others for its interface.
type counters [10]uint64

// Each of the first four is a number of frames, followed by their bytes.
const (
	countSegmented = 0
	countUnicast   = 2
	countMulticast = 4
	countBroadcast = 6
	// countFailed has the frames that could not be sent, or that found no buffer.
	countFailed = 8
)

func (c *counters) add(kind, bytes int) {
	c[kind]++
	c[kind+1] += uint64(bytes)
}

func (c *counters) addFrame(to ether.MAC, bytes int) {
	switch {
	case !to.IsGroup():
		c.add(countUnicast, bytes)
	case to == ether.Broadcast:
		c.add(countBroadcast, bytes)
	default:
		c.add(countMulticast, bytes)
	}
}

// writeCounters puts them into the descriptions of the queues that are in use. turn is held.
func (n *NIC) writeCounters() error {
	if !locked.Get(&n.mu, n.mayDMA) {
		return nil
	}
	received := locked.Get(&n.mu, func() counters { return n.received })
	for i := range n.txQueues + 1 {
		c := &received
		if i < n.txQueues {
			c = &n.sent[i]
		}
		var data [8 * len(c)]byte
		for at, count := range c {
			le.PutUint64(data[8*at:], count)
		}
		if err := n.cfg.Memory.WriteAt(data[:], n.description(i)+queueCounters); err != nil {
			return err
		}
	}
	return nil
}
