package ahci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/drivers/diskio"
	"ringo/drivers/dma"
	"ringo/internal/wait"
)

const (
	// The contacts of a disk bounce while it slides in. Its link counts once it has not changed for debounceTime, and
	// after debounceLimit at the latest. Linux waits as long.
	debouncePoll  = 25 * time.Millisecond
	debounceTime  = 500 * time.Millisecond
	debounceLimit = 2 * time.Second
	// A disk that was plugged in is probed this often, with probePause in between.
	probeTries = 3
	probePause = 5 * time.Second
	// idleResetDelay leaves the reset after a link error to the watch of diskio, if that runs.
	idleResetDelay = 2 * time.Second
)

// Watcher learns of the disks that come and go at an adapter. Each port calls it from a goroutine of its own.
type Watcher interface {
	Arrived(*Disk)
	// Left reports a disk whose requests all fail by now. The adapter closes it afterwards.
	Left(*Disk)
	// Problem reports a disk that cannot be used.
	Problem(error)
}

// bay is a port of the adapter, with or without a disk. Each stay of a disk gets a new port value, so the requests of
// one disk can never reach the next.
type bay struct {
	a     *Adapter
	index int
	block dma.Block     // for all its disks in turn; allocated for the first
	wake  chan struct{} // holds a token after an event of the link

	// Open, watch and Close use these, one after the other.
	disk     *Disk
	last     *port         // the latest user of block
	watching chan struct{} // closed when watch has returned; nil before Watch

	mu        sync.Mutex // held by the interrupt handler; protects the fields below
	served    *port      // nil unless there is an open disk
	listening bool       // the port has no disk, and interrupts when its link changes
}

func (b *bay) String() string { return fmt.Sprintf("%v port %d", b.a.dev.Address, b.index) }

func (b *bay) newPort() *port {
	a := b.a
	return &port{
		regs: a.regs, at: portBase + portBytes*uint32(b.index), mem: a.dev.DMA(), block: b.block,
		gone: a.gone, isolate: a.isolate, alarm: b.alarm, closing: a.closing,
	}
}

func (b *bay) alarm() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// interrupt serves the port's interrupt.
func (b *bay) interrupt() {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.served != nil:
		b.served.io.Serve(0)
	case b.listening:
		b.listening = false
		b.newPort().store(regIE, 0) // the cause stays set until PxSERR is cleared
		b.alarm()
	}
}

func (b *bay) serve(p *port) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.served = p
}

// listen has a port without a disk report the next change of its link. hadDevice is what the caller has seen there.
func (b *bay) listen(hadDevice bool) {
	p := b.newPort()
	_ = errors.Join(p.halt(), p.stopReceiving()) // the next probe reports a port that does not stop
	p.forbidSleep()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.listening = true
	p.store(regSERR, ^uint32(0))
	p.store(regPxIS, ^uint32(0))
	p.store(regIE, irqLinkLost)
	if p.hasDevice() != hadDevice {
		b.alarm()
	}
}

func (b *bay) stopListening() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.listening = false
	b.newPort().store(regIE, 0)
}

// findAtBoot starts the disk that the port has when the adapter is opened.
func (b *bay) findAtBoot() (err error) {
	p := b.newPort()
	hadDevice := p.hasDevice()
	if b.a.mayHaveDisk(p) {
		b.disk, err = b.start()
	}
	if b.disk == nil {
		b.listen(hadDevice)
	}
	if err != nil {
		b.alarm() // Watch tries again: the disk may only be slow
	}
	return err
}

// start makes a disk of the port's device, or returns nil if that is none.
func (b *bay) start() (d *Disk, err error) {
	a := b.a
	limits := diskio.Limits{
		Slots: int(a.caps>>8&31) + 1, Bytes: 1 << 20, Segments: segments, Align: 2, Cut: 1 << 22,
		Reach: a.reach(),
	}
	if b.block.Bytes == nil {
		if b.block, err = a.dev.DMA().Alloc(allBytes, limits.Reach); err != nil {
			return nil, err
		}
	}
	p := b.newPort()
	b.last = p
	defer func() {
		if d == nil {
			err = cmp.Or(err, p.quiesce())
		}
	}()
	if disk, err := p.probe(); !disk {
		return nil, err
	}
	if p.id, err = p.own(ataIdentify, nil); err != nil {
		return nil, err
	}
	info, err := p.identify(p.id, &limits, a.queues(quirksOf(p.id)))
	if err != nil {
		return nil, err
	}
	if p.io, err = diskio.New(b.String(), p, []diskio.Ring{p}, limits, p.mem); err != nil {
		return nil, err
	}
	disk := &Disk{Reset: p.io.Reset, Port: b.index, id: p.id}
	disk.Disk = p.io.NewDisk(b.String(), 0, info, func() {
		disk.parkErr = p.io.Shutdown(func() error { return p.park(info.Cache) })
		p.store(regIE, 0)
		b.serve(nil)
		p.io.Free()
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	p.resume()
	b.served = p
	return disk, nil
}

// watch follows the port's disks until ctx ends, or the adapter has gone.
func (b *bay) watch(ctx context.Context, w Watcher) {
	defer close(b.watching)
	for b.awaitChange(ctx) {
		if d := b.disk; d != nil {
			w.Left(d)
			_ = d.Close() // it has nothing to report that Left has not
			b.disk = nil
		}
		if b.a.gone() {
			b.a.markLost()
			return
		}
		b.stopListening()
		b.findPlugged(ctx, w)
	}
}

// awaitChange waits until the port's disk is lost, or the link of a port without one has changed. It reports false
// when ctx has ended.
func (b *bay) awaitChange(ctx context.Context) bool {
	var lost <-chan struct{}
	if b.disk != nil {
		lost = b.disk.Lost()
	}
	for {
		select {
		case <-ctx.Done():
			return false
		case <-lost:
			return true
		case <-b.wake:
		}
		if b.disk == nil {
			return true
		}
		b.disk.CheckPresence()
		if !b.last.Gone() && wait.Sleep(ctx, idleResetDelay) {
			b.resetIfFailed()
		}
	}
}

// resetIfFailed restarts a port that a link error has stopped. Until then it would not notice that its disk is pulled.
func (b *bay) resetIfFailed() {
	p, failed := b.last, false
	_ = p.io.BetweenResets(func() error {
		failed = p.Failed()
		return nil
	})
	if failed {
		_ = p.io.Reset() // after an error the disk is lost
	}
}

// findPlugged starts the disk that the port has now. Otherwise the port listens again.
func (b *bay) findPlugged(ctx context.Context, w Watcher) {
	for try := 1; ; try++ {
		if !b.debounce(ctx) {
			b.listen(false)
			return
		}
		disk, err := b.start()
		switch {
		case disk != nil:
			b.disk = disk
			w.Arrived(disk)
			return
		case err != nil && try < probeTries && wait.Sleep(ctx, probePause):
			continue
		case err != nil && ctx.Err() == nil:
			w.Problem(fmt.Errorf("%v: %w", b, err))
		}
		b.listen(true)
		return
	}
}

// debounce waits until the link is steady, and reports whether there is a device.
func (b *bay) debounce(ctx context.Context) bool {
	p, begin := b.newPort(), time.Now()
	state, since := p.load(regSSTS)&linkMask, begin
	for time.Since(since) < debounceTime && time.Since(begin) < debounceLimit {
		if !wait.Sleep(ctx, debouncePoll) {
			return false
		}
		if now := p.load(regSSTS) & linkMask; now != state {
			state, since = now, time.Now()
		}
	}
	return p.hasDevice() && !b.a.gone()
}

// close ends the watch, and closes the disk.
func (b *bay) close() error {
	if b.watching != nil {
		<-b.watching
	}
	if b.disk == nil {
		return nil
	}
	b.disk.CheckPresence()
	return b.disk.Close()
}
