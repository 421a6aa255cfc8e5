package main

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"ringo/qemu-tests/pathspeed"
	"ringo/storage/block"
	"ringo/storage/pool"
)

// measureThin measures a local pool with the default extents on the machine's disk.
func (m *machine) measureThin() error {
	if len(m.disks) == 0 {
		return errors.New("the machine has no disk")
	}
	below := m.disks[0].Disk
	if err := pool.Create(below, 0); err != nil {
		return err
	}
	p, err := pool.Open(below)
	if err != nil {
		return err
	}
	p.AllowPartialExtents(func() bool { return true })
	mark := func() error { return block.ReadAt(below, make([]byte, pathspeed.MarkBytes), pathspeed.MarkOffset) }
	t := &thin{pool: p, buffer: bytes.Repeat([]byte{1}, pathspeed.MiB)}
	return pathspeed.ThinBench{Thin: t, Meter: busyTicks, Mark: mark}.Run(m.options)
}

// thin implements pathspeed.Thin.
type thin struct {
	pool    *pool.Pool
	buffer  []byte
	volumes int
	volume  *pool.Disk
}

func (t *thin) name() string { return fmt.Sprint("v", t.volumes) }

func (t *thin) Create() (err error) {
	t.volumes++
	if err = t.pool.Create(t.name(), pathspeed.ThinVolume); err == nil {
		t.volume, err = t.pool.Volume(t.name())
	}
	return err
}

func (t *thin) Write(l pathspeed.ThinLoad) error {
	return l.Write(disk{t.volume}, t.buffer, func() error { return block.Sync(t.volume) })
}

// Overhead is a queue with one request, which prints its allocations.
func (t *thin) Overhead() error {
	l := pathspeed.ThinLoad{Size: pathspeed.Page, Depth: 1, Count: 1, Batch: 1}
	return l.Write(disk{t.volume}, make([]byte, pathspeed.Page), func() error { return nil })
}

func (t *thin) Snapshot() error {
	return t.pool.Snapshot(pool.Pair{Volume: t.name(), Snapshot: t.name() + "@1"})
}

func (t *thin) DeleteSnapshot() error {
	err := t.pool.Delete(t.name() + "@1")
	for err == nil && t.pool.Merging() {
		time.Sleep(100 * time.Millisecond)
	}
	return err
}
