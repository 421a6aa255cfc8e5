package drivervm

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/hv"
	"ringo/internal/passthrough"
	"ringo/machine"
	"ringo/node/log"
	"ringo/node/packlinux"
)

// hugePages is the number of 2 MiB pages for the rings and buffers of disks.
const hugePages = 40

var errShutDown = errors.New("the node shuts down")

// guest is an hv.VM.
type guest interface {
	Start() error
	Close() error
	Console() *hv.Console
	Stats() hv.Stats
	Dial(ctx context.Context, port uint32) (hv.Stream, error)
}

// Run is one boot of a driver VM. Any goroutine may use it.
type Run struct {
	VM *VM

	ctx      context.Context
	end      context.CancelCauseFunc
	ready    chan struct{}
	began    time.Time
	readyAt  time.Time
	guest    guest
	cards    *cards
	prepared []Service
	stopping atomic.Bool // the init was told to shut down
}

func newRun(v *VM) *Run {
	r := &Run{VM: v, ready: make(chan struct{}), began: time.Now()}
	r.ctx, r.end = context.WithCancelCause(context.Background())
	return r
}

// Fail ends the run, unless it has ended. It does not block.
func (r *Run) Fail(why error) { r.end(why) }

// Context ends when the run has failed or shut down. Its cards may still work until Service.Ended.
func (r *Run) Context() context.Context { return r.ctx }

// Ready is closed when the init has reported that its drivers have probed the devices.
func (r *Run) Ready() <-chan struct{} { return r.ready }

// Dial connects to a vsock port of a run that is ready.
func (r *Run) Dial(port uint32) (hv.Stream, error) {
	select {
	case <-r.ready:
		return r.guest.Dial(r.ctx, port)
	case <-r.ctx.Done():
		return nil, context.Cause(r.ctx)
	}
}

// execute returns when the run has ended and its cards are free. The end of life shuts it down.
func (r *Run) execute(life context.Context) {
	if err := r.start(); err != nil {
		r.Fail(err)
	} else {
		r.Fail(r.watch(life))
	}
	r.VM.ports.disconnect() // before the teardown, so that bonds fail over at once
	r.VM.setEnded(context.Cause(r.ctx))
	r.tearDown(life)
}

func (v *VM) claim() passthrough.Claim {
	claim := passthrough.Claim{Owner: v.Name, DriverVM: true}
	for _, d := range v.Devices {
		claim.Requests = append(claim.Requests, passthrough.Request{Address: d.Address, Trusted: true, NoReset: d.Reset == passthrough.ResetNone})
	}
	return claim
}

func (r *Run) start() error {
	v := r.VM
	a, err := v.cfg.PCI.Claim(v.claim())
	if err != nil {
		return err
	}
	r.cards = &cards{Assignment: a, closed: make(chan struct{})}
	backends := &machine.Backends{PCI: r.cards}
	for _, s := range v.services {
		r.prepared = append(r.prepared, s)
		if err := s.Prepare(r, backends); err != nil {
			return err
		}
	}
	c, pack := v.definition(), v.Pack
	c.Cmdline = cmdline(pack.Cmdline, v.HasStorage(), a.Reserved())
	c.Backends = func() (*machine.Backends, error) { return backends, nil }
	boot := &packlinux.Boot{Kernel: pack.Kernel(), Initrd: pack.Initramfs(), OnReset: func() { r.Fail(packlinux.ErrReset) }}
	c.Files = boot.Files
	c.OnStop = func(_ *hv.VM, why hv.Reason) {
		if r.stopping.Load() && why.Cause == hv.CausePowerOff {
			r.end(errShutDown)
		}
		r.Fail(fmt.Errorf("it has stopped: %v", why))
	}
	g, err := v.cfg.newGuest(c)
	if err != nil {
		return err
	}
	r.guest = g
	v.count(g)
	g.Console().SetOutput(v.console.write)
	return boot.Start(g.Start)
}

// cmdline keeps Linux out of the memory that the firmware has reserved for the cards: their DMA to those
// addresses does not reach the VM's RAM.
func cmdline(base string, storage bool, reserved []passthrough.Range) string {
	words := []string{base}
	if storage {
		words = append(words, fmt.Sprintf("hugepages=%d", hugePages))
	}
	seen := map[passthrough.Range]bool{}
	for _, r := range reserved {
		if !seen[r] {
			words, seen[r] = append(words, fmt.Sprintf("memmap=%#x$%#x", r.Size, r.Start)), true
		}
	}
	return strings.Join(words, " ")
}

// tearDown stops the vCPUs, then has the cards detached and reset.
func (r *Run) tearDown(life context.Context) {
	if r.cards == nil {
		return
	}
	var stuck error
	if r.guest != nil {
		stuck = r.guest.Close()
	}
	if stuck != nil { // hv closes the cards if it ever quiesces
		r.VM.Logf(log.LevelError, "%v", stuck)
		select {
		case <-r.cards.closed:
		case <-life.Done():
			return
		}
	}
	err := r.cards.Close()
	if err != nil {
		r.VM.Logf(log.LevelError, "%v", err)
	}
	reset := err == nil
	for _, d := range r.VM.Devices {
		reset = reset && d.Reset != passthrough.ResetNone
	}
	for _, s := range r.prepared {
		s.Ended(r, reset)
	}
}

// cards is an Assignment that both hv and the run may close.
type cards struct {
	passthrough.Assignment
	once   sync.Once
	err    error
	closed chan struct{}
}

func (c *cards) Close() error {
	c.once.Do(func() {
		c.err = c.Assignment.Close()
		close(c.closed)
	})
	return c.err
}
