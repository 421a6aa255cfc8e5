package pathspeed

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Sizes in bytes.
const (
	Page   = 4 << 10
	MiB    = 1 << 20
	Region = 4 * MiB // the part of a disk that is used
)

// Load is a kind of request to a disk.
type Load struct {
	Name  string
	Write bool
	Size  int // bytes
	Depth int // requests at once
	Count int // requests that are measured
}

// Loads are all kinds.
var Loads = []Load{
	{"read-4k-1", false, Page, 1, 400},
	{"write-4k-1", true, Page, 1, 400},
	{"read-4k-32", false, Page, 32, 1024},
	{"write-4k-32", true, Page, 32, 1024},
	{"read-1m", false, MiB, 1, 12},
	{"write-1m", true, MiB, 1, 12},
}

// Disk is a disk with the way in which a system sends requests to it.
type Disk interface {
	// Prepare makes the requests of a load, each with its part of buf.
	Prepare(l Load, buf []byte) (Queue, error)
}

// Queue has the requests of a load.
type Queue interface {
	// Run carries out n requests, always depth of them at once.
	Run(n, depth int, offset func() int64) error
	Close()
}

// DiskBench measures loads on one disk.
type DiskBench struct {
	Disk   Disk
	Buffer []byte // a MiB
	Meter  Meter
	Prefix string // of its rows
	Passes int    // over each load, of which the median counts; 0 is one
}

// content is in each page of the region.
var content = func() []byte {
	page := make([]byte, Page)
	_, _ = rand.NewChaCha8([32]byte{}).Read(page) // it never fails
	return page
}()

// Run prints a row for each load of the option loads, a list with commas. With the option
// endless the first load does not end, so that it can be profiled.
func (b DiskBench) Run(o Options) error {
	if err := b.fill(); err != nil {
		return fmt.Errorf("filling the disk: %w", err)
	}
	_, endless := o["endless"]
	for name := range strings.SplitSeq(o["loads"], ",") {
		i := slices.IndexFunc(Loads, func(l Load) bool { return l.Name == name })
		if i < 0 {
			return fmt.Errorf("there is no load %q", name)
		}
		ticks, err := b.measure(Loads[i], endless)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		PrintRow(b.Prefix+name, ticks, Loads[i].Count)
	}
	return nil
}

// fill writes the region in order.
func (b DiskBench) fill() error {
	q, err := b.prepare(Load{Write: true, Size: MiB, Depth: 1})
	if err != nil {
		return err
	}
	defer q.Close()
	at := int64(-MiB)
	return q.Run(Region/MiB, 1, func() int64 {
		at += MiB
		return at
	})
}

func (b DiskBench) prepare(l Load) (Queue, error) {
	buf := b.Buffer[:l.Size*l.Depth]
	clear(buf)
	if l.Write {
		copy(buf, bytes.Repeat(content, len(buf)/Page))
	}
	return b.Disk.Prepare(l, buf)
}

// measure runs a load at random offsets, after a quarter of it in which windows and buffers grow.
func (b DiskBench) measure(l Load, endless bool) (uint64, error) {
	q, err := b.prepare(l)
	if err != nil {
		return 0, err
	}
	defer q.Close()
	r := rand.NewPCG(1, 2)
	offset := func() int64 { return int64(r.Uint64()%uint64(Region/l.Size)) * int64(l.Size) }
	err = q.Run(l.Count/4, l.Depth, offset)
	if err == nil && endless {
		fmt.Println(Endless)
		err = q.Run(1<<30, l.Depth, offset)
	}
	if err != nil {
		return 0, err
	}
	passes := make([]uint64, max(b.Passes, 1))
	for i := 0; i < len(passes) && err == nil; i++ {
		passes[i], err = b.Meter.Ticks(func() error { return q.Run(l.Count, l.Depth, offset) })
	}
	slices.Sort(passes)
	for page := range slices.Chunk(b.Buffer[:l.Size*l.Depth], Page) {
		if err == nil && !bytes.Equal(page, content) {
			err = errors.New("a page differs from what was written")
		}
	}
	return passes[len(passes)/2], err
}
