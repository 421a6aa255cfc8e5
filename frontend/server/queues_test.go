package server_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node"
	"ringo/node/network"
)

// twoQueues is a NIC that has counted some frames.
type twoQueues struct{ ether.Link }

func (twoQueues) Queues() []ether.QueueStats {
	return []ether.QueueStats{{Sent: 1, Received: 2}, {Sent: 3, Received: 4}}
}

func queuedSite(t *testing.T) *site {
	i := install(t)
	i.Customize = func(h *node.Host) {
		a, b := nettest.Cable()
		h.NICs = []network.NIC{{Name: "eth0", Link: a}, {Name: "eth1", Link: twoQueues{b}}}
	}
	return &site{i.Add("queued"), t}
}

func TestQueuesAreInTheMetrics(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		require.Contains(t, queuedSite(t).metricsPage(), `counter
ringo_nic_queue_frames_total{nic="eth1",queue="0",way="sent"} 1
ringo_nic_queue_frames_total{nic="eth1",queue="0",way="received"} 2
ringo_nic_queue_frames_total{nic="eth1",queue="1",way="sent"} 3
ringo_nic_queue_frames_total{nic="eth1",queue="1",way="received"} 4
`)
	})
}
