package pathspeed

import (
	"fmt"
	"strings"
)

// A thin volume gets writes of a page, each ThinStep after the last one, modulo ThinVolume. That is the
// only scattered order that qemu-img can write. Nearly every write goes to another MiB, and to any page of it.
const (
	ThinVolume = 4 << 30
	ThinStep   = 400_521 * Page // the volume divided by the golden ratio squared
)

// ThinOffsets returns the offsets of the writes, one for each call.
func ThinOffsets() func() int64 {
	at := int64(-ThinStep)
	return func() int64 {
		at = (at + ThinStep) % ThinVolume
		return at
	}
}

// A read of MarkBytes at MarkOffset of the disk begins or ends a measurement, for the emulator's trace.
const (
	MarkOffset = 512
	MarkBytes  = 3 * 512
)

// ThinLoad is a way to send those writes.
type ThinLoad struct {
	Load
	Batch  int  // writes between two flushes; the last one is followed by a flush too
	Delete bool // the snapshot's deletion is measured too
}

// ThinLoads are all ways.
var ThinLoads = []ThinLoad{
	{Load{"4k-1", true, Page, 1, 1024}, 1024, false},
	{Load{"4k-32", true, Page, 32, 2048}, 2048, false},
	{Load{"4k-flush", true, Page, 1, 256}, 1, true},
}

// Phases of a load.
const (
	FirstWrites   = "first"
	AfterSnapshot = "snapshot"
	Deletion      = "delete"
)

// Measuring begins the line before a measurement, for which a profile waits.
const Measuring = "path: measuring "

// Thin is a system's thin provisioning.
type Thin interface {
	// Create makes an empty volume, which the other methods use from then on.
	Create() error
	Write(ThinLoad) error
	// Overhead does what Write does besides its requests, such as starting a process.
	Overhead() error
	Snapshot() error
	// DeleteSnapshot returns when no work is left in the background.
	DeleteSnapshot() error
}

// Write runs a load on a disk.
func (l ThinLoad) Write(d Disk, buf []byte, flush func() error) error {
	q, err := d.Prepare(l.Load, buf[:l.Size*l.Depth])
	if err != nil {
		return err
	}
	defer q.Close()
	offset := ThinOffsets()
	for done := 0; done < l.Count && err == nil; done += l.Batch {
		if err = q.Run(l.Batch, l.Depth, offset); err == nil {
			err = flush()
		}
	}
	return err
}

// ThinBench measures one system.
type ThinBench struct {
	Thin  Thin
	Meter Meter
	Mark  func() error
}

// Run prints a row for each phase of each load of the option loads, after a round that is not measured.
func (b ThinBench) Run(o Options) error {
	warmUp := ThinLoad{Load: Load{Write: true, Size: Page, Depth: 32, Count: 256}, Batch: 256}
	if err := b.round(warmUp, func(_ string, work func() error) error { return work() }); err != nil {
		return fmt.Errorf("warming up: %w", err)
	}
	for _, l := range ThinLoads {
		if !strings.Contains(","+o["loads"]+",", ","+l.Name+",") {
			continue
		}
		if err := b.round(l, func(phase string, work func() error) error { return b.measure(l, phase, work) }); err != nil {
			return fmt.Errorf("%s: %w", l.Name, err)
		}
	}
	return nil
}

func (b ThinBench) round(l ThinLoad, run func(phase string, work func() error) error) error {
	write := func() error { return b.Thin.Write(l) }
	if err := b.Thin.Create(); err != nil {
		return err
	}
	if err := run(FirstWrites, write); err != nil {
		return err
	}
	if err := b.Thin.Snapshot(); err != nil {
		return err
	}
	if err := run(AfterSnapshot, write); err != nil || !l.Delete {
		return err
	}
	return run(Deletion, b.Thin.DeleteSnapshot)
}

func (b ThinBench) measure(l ThinLoad, phase string, work func() error) error {
	overhead, err := b.Meter.Ticks(b.Thin.Overhead)
	if err != nil {
		return err
	}
	fmt.Println(Measuring + phase + "-" + l.Name)
	if err := b.Mark(); err != nil {
		return err
	}
	ticks, err := b.Meter.Ticks(work)
	if err != nil {
		return err
	}
	PrintRow(phase+"-"+l.Name, ticks-min(ticks, overhead), l.Count)
	return b.Mark()
}
