package qos

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
)

// queueCounter counts the requests of each queue.
type queueCounter struct {
	block.Disk
	requests [16]int
}

func (d *queueCounter) Submit(queue int, batch []*block.Request) {
	d.requests[queue%len(d.requests)] += len(batch)
	block.FinishAll(batch)
}

func TestSmallVMsUseAllQueues(t *testing.T) {
	device, disk := NewDevice(), new(queueCounter)
	var shares []*Share
	for i := range 64 {
		shares = append(shares, device.Join(fmt.Sprint("vm", i), disk))
	}
	for i := 0; i < len(shares); i += 3 { // restarts keep the balance
		require.NoError(t, shares[i].Close())
		shares[i] = device.Join(fmt.Sprint("vm", i), disk)
	}
	for _, s := range shares {
		s.Submit(0, []*block.Request{{Op: block.Flush, Done: disktest.Nobody{}}})
	}
	for _, n := range disk.requests {
		require.Equal(t, 4, n)
	}
}
