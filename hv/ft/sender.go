package ft

import (
	"context"
	"fmt"
	"io"
	"time"

	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/snapshot"
)

const (
	// While no output waits, the next checkpoint comes after idleFactor times the duration of the last one, but within
	// minInterval and maxInterval.
	idleFactor  = 30
	minInterval = 200 * time.Millisecond
	maxInterval = 2 * time.Second
)

// Sender sends the checkpoints of a primary to one secondary.
type Sender struct {
	vm        *hv.Primary
	options   Options
	meter     meter
	protected chan struct{}
	frozen    chan struct{} // has a token after Switchover has frozen the VM
	ended     chan struct{} // closed when result is set
	result    error
}

// NewSender returns a Sender for a VM whose pre-copy is done.
func NewSender(vm *hv.Primary, o Options) *Sender {
	return &Sender{vm: vm, options: o, protected: make(chan struct{}), frozen: make(chan struct{}, 1), ended: make(chan struct{})}
}

// Protected is closed when the secondary has acknowledged the first checkpoint.
func (s *Sender) Protected() <-chan struct{} { return s.protected }

// Stats describes the checkpoints so far. Any goroutine may call it at any time.
func (s *Sender) Stats() Stats { return s.meter.get() }

// Switchover freezes the VM, and waits until the secondary has its last checkpoint.
func (s *Sender) Switchover(ctx context.Context) error {
	if err := s.vm.Freeze(ctx); err != nil {
		return err
	}
	select {
	case s.frozen <- struct{}{}:
	default:
	}
	select {
	case <-s.ended:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if s.result == ErrSwitchover {
		return nil
	}
	return s.result
}

// Run sends checkpoints until an error, and closes conn. The VM's output stays held until
// hv.Primary.Abort. It is called once.
func (s *Sender) Run(ctx context.Context, conn io.ReadWriteCloser) error {
	defer close(s.ended)
	heap := s.options.newBuffers()
	defer heap.giveAll()
	l := newLink(ctx, conn, s.options.timeout())
	l.startHeartbeats(s.options.timeout())
	t := transfer{Sender: s, link: l, pages: newPages(heap), writer: newWriter(l.send), acks: make(chan struct{}, 1)}
	t.network.source = s.options.Network
	l.tasks.Go(func() { l.fail(t.readAcks()) })
	err := t.run()
	s.result = l.close(err)
	if err == ErrSwitchover || err == ErrPoweredOff { // the peer may have closed first
		s.result = err
	}
	return s.result
}

// transfer is the state of Run.
type transfer struct {
	*Sender
	link     *link
	writer   *writer
	acks     chan struct{}
	pages    *pages
	network  network
	sections []snapshot.Section // as the secondary has them
}

func (t *transfer) readAcks() error {
	for {
		k, size, err := t.link.next()
		if err != nil {
			return err
		}
		if k != kindAck || size != 0 || len(t.acks) != 0 {
			return fmt.Errorf("%w: %q from a secondary", migrate.ErrProtocol, k)
		}
		t.acks <- struct{}{}
	}
}

func (t *transfer) run() error {
	limit := slowTimeouts * t.options.timeout()
	slow, idle := time.AfterFunc(limit, func() { t.link.fail(ErrTooSlow) }), time.NewTimer(maxInterval)
	defer slow.Stop()
	for first := true; ; first = false {
		slow.Stop() // a reset or another operation may delay the checkpoint
		c, err := t.vm.Checkpoint(t.link.ctx, t.pages)
		if err != nil {
			return err
		}
		resumed := time.Now()
		slow.Reset(limit)
		if err := t.deliver(&c); err != nil {
			return err
		}
		t.vm.Acknowledge(&c)
		slow.Stop()
		now := time.Now()
		ran := now.Sub(resumed)
		latency := c.Pause + ran
		if !c.Wanted.IsZero() {
			latency = now.Sub(c.Wanted)
		}
		t.meter.add(now, t.writer.bytes, c.Pause, latency)
		switch {
		case c.PoweredOff:
			return ErrPoweredOff
		case c.Last:
			return ErrSwitchover
		case first:
			close(t.protected)
		}
		time.Sleep(min(c.Pause-ran, minInterval)) // the guest runs for at least half of the time
		idle.Reset(min(max(idleFactor*(c.Pause+ran), minInterval), maxInterval))
		select {
		case <-t.vm.Wanted():
		case <-t.frozen:
		case <-idle.C:
		case <-t.link.ctx.Done():
			return context.Cause(t.link.ctx)
		}
	}
}

// deliver sends a checkpoint, and waits for its acknowledgement.
func (t *transfer) deliver(c *hv.Checkpoint) error {
	end := kindEnd
	if c.Running {
		end |= flagRunning
	}
	if c.Last {
		end |= flagLast
	}
	if c.PoweredOff {
		end |= flagPoweredOff
	} else {
		t.pages.send(t.writer)
		t.sendSections(c.Sections, t.network.sample(c.Last))
	}
	t.writer.flush(end)
	if t.writer.err != nil {
		return t.writer.err
	}
	select {
	case <-t.acks:
	case <-t.link.ctx.Done():
		if len(t.acks) == 0 {
			return context.Cause(t.link.ctx)
		}
		<-t.acks
	}
	return nil
}

func (t *transfer) sendSections(vm, network []snapshot.Section) {
	if n := len(vm) + len(network); n != len(t.sections) {
		t.writer.record(tagCount, uint64(n))
		t.sections = resize(t.sections, n)
	}
	for i := range vm {
		t.writer.section(i, &t.sections[i], &vm[i])
	}
	for i := range network {
		t.writer.section(len(vm)+i, &t.sections[len(vm)+i], &network[i])
	}
}

// resize truncates s, or extends it with zeros.
func resize[T any](s []T, n int) []T {
	if n <= len(s) {
		clear(s[n:])
		return s[:n]
	}
	return append(s, make([]T, n-len(s))...)
}
