package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"sync"
	"time"

	"ringo/drivers/disks"
	"ringo/drivers/pci"
	"ringo/drivers/usb"
	"ringo/drivers/usb/storage"
	"ringo/drivers/usb/xhci"
	"ringo/nucleus"
	"ringo/storage/block"
)

// findDisks starts the drivers of the machine's disks.
func findDisks() ([]disks.Disk, error) {
	var l disks.List
	found := devices()
	if err := pci.Start(found, l.Table()); err != nil {
		return nil, err
	}
	for _, d := range found {
		if d.Class == xhci.Class {
			if err := addUSB(&l, d); err != nil {
				return nil, err
			}
		}
	}
	all := l.All()
	if len(all) == 0 {
		return nil, errors.New("the machine has no disk with a driver")
	}
	return all, nil
}

// addUSB starts a USB controller, and adds its disks.
func addUSB(l *disks.List, d *pci.Device) error {
	c, err := xhci.Open(d)
	if err != nil {
		return err
	}
	set := storage.NewSet()
	drive := func(u *usb.Device) error {
		if !storage.Match(u) {
			return nil
		}
		return set.Drive(u, func(n int, unused error) { fmt.Printf("USB port %s: %d disks, unused: %v\n", u.Where, n, unused) })
	}
	problem := func(where string, err error) { fmt.Printf("FAIL USB port %s: %v\n", where, err) }
	go func() { _ = usb.Serve(c, usb.Host{Drive: drive, Problem: problem, Settled: set.Settled}) }()
	l.AddUSB(d, set.Disks())
	return nil
}

// testDisks writes blocks of random contents to all disks and reads them back, while
// their controllers are reset. In the end it pulls them out, if "unplug" is given.
func testDisks(r *rand.Rand, rounds int) error {
	all, err := findDisks()
	if err != nil {
		return err
	}
	for _, d := range all {
		i := d.Info()
		fmt.Printf("%s: %s %s, %d MiB, %d queues\n", d.Name, i.Model, i.Serial, i.Size>>20, i.Queues)
		if err := useDisk(d, r, rounds); err != nil {
			return fmt.Errorf("%s: %w", d.Name, err)
		}
		if _, ok := options()["unplug"]; ok {
			if err := unplugDisk(d); err != nil {
				return fmt.Errorf("%s: %w", d.Name, err)
			}
		} else if err := d.Close(); err != nil {
			return err
		}
	}
	return nil
}

const (
	diskWorkers = 8
	diskBatch   = 32
)

// useDisk runs workers, each with a part of the disk, and resets the controller
// when they are half through.
func useDisk(d disks.Disk, r *rand.Rand, rounds int) error {
	var all sync.WaitGroup
	errs := make(chan error, diskWorkers+1)
	half := make(chan struct{}, diskWorkers)
	for w := range diskWorkers {
		k := newDiskWorker(d, w, r.Uint64())
		all.Go(func() { errs <- k.run(20*rounds, half) })
	}
	<-half
	if d.Reset != nil {
		if err := d.Reset(); err != nil {
			errs <- err
		}
	}
	all.Wait()
	close(errs)
	var err error
	for e := range errs {
		err = errors.Join(err, e)
	}
	return err
}

// diskWorker uses a part of a disk. It knows the checksum of each block that it has
// written.
type diskWorker struct {
	disk     disks.Disk
	queue    int
	r        *rand.Rand
	from     uint64
	unit     uint64
	sums     map[uint64]uint32
	requests []*block.Request
	left     sync.WaitGroup
}

// Complete implements block.Completer.
func (k *diskWorker) Complete(*block.Request, bool) { k.left.Done() }

func newDiskWorker(d disks.Disk, n int, seed uint64) *diskWorker {
	const unit = 4096
	part := d.Info().Size / diskWorkers / unit * unit
	k := &diskWorker{disk: d, queue: n, r: rand.New(rand.NewPCG(seed, 3)), from: uint64(n) * part, unit: unit, sums: map[uint64]uint32{}}
	for range diskBatch {
		k.requests = append(k.requests, &block.Request{Done: k})
	}
	return k
}

func (k *diskWorker) run(rounds int, half chan<- struct{}) error {
	blocks := k.disk.Info().Size / diskWorkers / k.unit
	for i := range rounds {
		if i == rounds/2 {
			half <- struct{}{}
		}
		for at, q := range k.requests {
			n := uint64(at)*(blocks/diskBatch) + k.r.Uint64N(blocks/diskBatch-4)
			q.Op, q.Offset, q.Length = block.Write, k.from+n*k.unit, k.unit*(1+k.r.Uint64N(4))
			q.Pieces = [][]byte{make([]byte, q.Length)}
			for j := 0; j < len(q.Pieces[0]); j += 64 {
				binary.LittleEndian.PutUint64(q.Pieces[0][j:], k.r.Uint64())
			}
			for j := uint64(0); j < q.Length; j += k.unit {
				k.sums[q.Offset+j] = crc32.ChecksumIEEE(q.Pieces[0][j : j+k.unit])
			}
		}
		if err := k.submit(); err != nil {
			return err
		}
		for _, q := range k.requests {
			q.Op = block.Read
			clear(q.Pieces[0])
		}
		if err := k.submit(); err != nil {
			return err
		}
		for _, q := range k.requests {
			for j := uint64(0); j < q.Length; j += k.unit {
				if sum := crc32.ChecksumIEEE(q.Pieces[0][j : j+k.unit]); sum != k.sums[q.Offset+j] {
					return fmt.Errorf("block at %#x has checksum %#x, not %#x", q.Offset+j, sum, k.sums[q.Offset+j])
				}
			}
		}
	}
	return k.clean()
}

// clean writes zeroes over the worker's blocks in two ways, and gives them back.
func (k *diskWorker) clean() error {
	i := k.disk.Info()
	for _, op := range []block.Op{block.WriteZeroes, block.Write, block.Read, block.Discard, block.Flush} {
		for _, q := range k.requests {
			q.Op, q.FUA = op, true
			if op == block.WriteZeroes && !i.Zeroes || op == block.Discard && !i.Discard {
				q.Op = block.Flush
			}
			if op == block.Write {
				clear(q.Pieces[0])
			}
		}
		if err := k.submit(); err != nil {
			return err
		}
		for _, q := range k.requests {
			if op == block.Read && bytes.Count(q.Pieces[0], []byte{0}) != len(q.Pieces[0]) {
				return fmt.Errorf("%d bytes at %#x are not zero", q.Length, q.Offset)
			}
		}
	}
	return nil
}

// submit carries out all requests and gives the first error.
func (k *diskWorker) submit() error {
	k.left.Add(len(k.requests))
	k.disk.Submit(k.queue, k.requests)
	k.left.Wait()
	for _, q := range k.requests {
		if q.Err != nil {
			return fmt.Errorf("%v of %d bytes at %#x: %w", q.Op, q.Length, q.Offset, q.Err)
		}
	}
	return nil
}

// unplugDisk pulls a disk out while it is in use.
func unplugDisk(d disks.Disk) error {
	end := make(chan error, 1)
	k := newDiskWorker(d, 0, 1)
	go func() { end <- k.run(1<<30, make(chan struct{}, 1)) }()
	time.Sleep(50 * time.Millisecond)
	eject(d.Device)
	select {
	case err := <-end:
		if !errors.Is(err, block.ErrGone) {
			return fmt.Errorf("unplugged, and requests end with %w", err)
		}
	case <-time.After(60 * time.Second):
		return errors.New("unplugged 60 s ago, and requests have not ended")
	}
	if !d.Device.Gone() {
		return errors.New("it is still there")
	}
	return d.Close()
}

// testDiskSpeed tells what a read of 4 KiB costs, in ticks that the CPUs are not
// idle: instructions, where the emulator counts them.
func testDiskSpeed(r *rand.Rand, rounds int) error {
	all, err := findDisks()
	if err != nil {
		return err
	}
	for _, d := range all {
		for _, depth := range []int{1, 32} {
			n := 20000 * rounds
			ticks, err := readDisk(d, r, depth, n)
			if err != nil {
				return err
			}
			fmt.Printf("%s: %d ticks for each of %d reads, %d at once\n", d.Name, ticks/uint64(n), n, depth)
		}
	}
	return nil
}

// busyTicks is the time that the CPUs were not idle.
func busyTicks() uint64 {
	t := nucleus.SinceEntry() * uint64(nucleus.CPUs())
	for i := range nucleus.CPUs() {
		t -= nucleus.StatsOf(i).Idle
	}
	return t
}

// reader keeps some reads under way until all are done.
type reader struct {
	disk   disks.Disk
	r      *rand.Rand
	blocks uint64
	left   int // reads to begin
	open   int
	again  []*block.Request
	done   chan *block.Request
}

// Complete implements block.Completer.
func (k *reader) Complete(r *block.Request, _ bool) { k.done <- r }

func readDisk(d disks.Disk, r *rand.Rand, depth, n int) (uint64, error) {
	k := &reader{disk: d, r: r, blocks: d.Info().Size / 4096, left: n, done: make(chan *block.Request, depth)}
	for range depth {
		k.again = append(k.again, &block.Request{Op: block.Read, Length: 4096, Pieces: [][]byte{make([]byte, 4096)}, Done: k})
	}
	before := busyTicks()
	for {
		k.begin()
		if k.open == 0 {
			return busyTicks() - before, nil
		}
		for q := range k.done {
			if q.Err != nil {
				return 0, q.Err
			}
			k.again = append(k.again, q)
			k.open--
			if len(k.done) == 0 {
				break
			}
		}
	}
}

func (k *reader) begin() {
	batch := k.again[:min(len(k.again), k.left)]
	for _, q := range batch {
		q.Offset = k.r.Uint64N(k.blocks) * 4096
	}
	k.left -= len(batch)
	k.open += len(batch)
	k.disk.Submit(0, batch)
	k.again = k.again[:0]
}
