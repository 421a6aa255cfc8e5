package main

import (
	"sync/atomic"
	"time"

	"ringo/qemu-tests/pathspeed"
	"ringo/storage/block"
	"ringo/storage/writebench"
	"ringo/testkit/writeloads"
)

// marksExpire is longer than two sweeps of a mirror.
const marksExpire = 65 * time.Second

// countFlushes counts what one disk of a mirror has to make stable.
func (m *machine) countFlushes() error {
	disks, err := m.twoDisks()
	if err != nil {
		return err
	}
	first := &flushCounter{Disk: disks[0]}
	disks[0] = first
	d, err := m.mirroredVolume(disks, writeloads.VolumeSize)
	if err != nil {
		return err
	}
	take := func() (uint64, error) { return first.count.Swap(0), nil }
	return pathspeed.CountFlushes(writebench.VolumeOn(d), marksExpire, take)
}

// flushCounter counts the flushes and the requests with FUA that a disk gets.
type flushCounter struct {
	block.Disk
	count atomic.Uint64
}

// Submit implements block.Disk.
func (c *flushCounter) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		if r.Op == block.Flush || r.FUA {
			c.count.Add(1)
		}
	}
	c.Disk.Submit(queue, batch)
}
