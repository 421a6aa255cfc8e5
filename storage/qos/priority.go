package qos

import "ringo/storage/block"

type priority struct{ block.Forward }

// Priority returns a disk whose requests have block.Request.Priority. It is for small writes that the node needs in
// time, such as writes to the cluster's log.
func Priority(d block.Disk) block.Disk { return &priority{block.Forward{Below: d}} }

// Submit implements block.Disk.
func (p *priority) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		r.Priority = true
	}
	p.Below.Submit(queue, batch)
}

// Close implements block.Disk.
func (*priority) Close() error { return nil }
