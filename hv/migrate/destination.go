package migrate

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"ringo/hv"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
	"ringo/memory"
	"ringo/memory/budget"
)

// Incoming is a VM that can be received. An hv.MigrationDestination has all methods but the network's.
type Incoming interface {
	// Memory and ZeroMemory are called by several connections at once, also beside Disk and ZeroDisk.
	hv.Content
	NetworkSink
	// MayWait reports whether Memory may wait for frames. Cancel ends that.
	MayWait() bool
	// StartPostCopy marks the pages that post-copy will bring, before State.
	StartPostCopy([]memory.Range) (*hv.Missing, error)
	State([]byte) error
	// Activate commits the migration: it durably makes the VM this node's, and resumes it. After an
	// error it is not committed, except that ErrUnrecorded leaves that open.
	Activate(run bool) error
	Cancel() error
}

// Host is the node on the destination side.
type Host interface {
	// Name returns the node's name.
	Name() string
	// Stateless reports whether a restart of the node loses its records of migrations.
	Stateless() bool
	// Obstacles is the precheck: it returns all reasons why the VM cannot run here.
	Obstacles(*Hello) []string
	// Prepare allocates the VM's resources, and takes all its parts.
	Prepare(*Hello, NextPart) (Incoming, error)
	// Hold makes a fully received HA VM ready, so that the cluster may resume it from now on.
	// Decided waits for the cluster log, and reports whether the VM is this node's.
	Hold(h *Hello, run bool)
	Decided(h *Hello) (here bool)
	// Ended is called with the outcome for each VM that was prepared.
	Ended(h *Hello, runs bool)
	// Forget is called when the source will not ask about a committed migration again.
	Forget(id string) error

	// Follow receives the checkpoints of a fault-tolerant VM after its pre-copy, and reports whether this node has
	// taken over.
	Follow(h *Hello, vm Incoming, conn io.ReadWriteCloser) (runs bool)
	// Rejoin finds the secondary whose Hello had that ID. serve receives the checkpoints of its new primary.
	Rejoin(id string) (serve func(io.ReadWriteCloser), err error)
}

// Destination receives VMs. The zero value with a Host is ready.
type Destination struct {
	Host Host
	// Heap is charged for messages and buffers. It may be nil.
	Heap *budget.Account

	mu       sync.Mutex // protects the maps, which are by the ID of the migration
	outcomes map[string]*outcome
	active   map[string]bool
	fetchers map[string]*fetcher
	fanIns   map[string]*fanIn
}

// shortOpening is the length of a first message that needs no charge, so that a full node answers questions.
const shortOpening = 64 << 10

// firstMessage reads what a connection is for.
func (t *Destination) firstMessage(l *stream) (kind, []byte, error) {
	head, err := l.r.Peek(5)
	if err != nil {
		return 0, nil, err
	}
	switch n := binary.LittleEndian.Uint32(head[1:]); {
	case n > maxMessage:
		return 0, nil, fmt.Errorf("%w: it began with a message of %d bytes", ErrProtocol, n)
	case n > shortOpening:
		if err := l.charge(openingCopies*int(n), "the first message"); err != nil {
			if _, broken := l.r.Discard(len(head) + int(n)); broken != nil {
				return 0, nil, broken
			}
			return 0, nil, errors.Join(err, l.refuse(err))
		}
	}
	return l.receive(nil)
}

// Serve receives a VM, or answers a question, on a connection.
func (t *Destination) Serve(c io.ReadWriter) error {
	l := newStream(c)
	l.heap = budget.From(t.Heap)
	defer func() { l.heap.Give(l.heap.Used()) }()
	k, p, err := t.firstMessage(l)
	if err != nil {
		return err
	}
	switch k {
	case kindAsk, kindForget, kindChannel, kindJoin, kindRejoin:
		return t.reply(l, k, p)
	case kindHello:
		var h Hello
		if err := jsonscan.Unmarshal(p, limits.MigrationValues, &h); err != nil {
			return fmt.Errorf("%w: %w", ErrProtocol, err)
		}
		if err := cmp.Or(checkID(h.ID), l.chargeDefinition(h.Definition)); err != nil {
			return errors.Join(err, l.refuse(err))
		}
		return t.receive(l, &h)
	}
	return fmt.Errorf("%w: it began with %q", ErrProtocol, k)
}

// reply answers a question about a migration.
func (t *Destination) reply(l *stream, k kind, p []byte) error {
	var q question
	if err := jsonscan.Unmarshal(p, limits.MigrationValues, &q); err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	if err := checkID(q.ID); err != nil {
		return errors.Join(err, l.refuse(err))
	}
	if name := t.Host.Name(); q.Node != name {
		return l.refuse(fmt.Errorf("this is node %s, and the question is for %s", name, q.Node))
	}
	if k == kindChannel {
		return t.serveChannel(l, q)
	}
	if k == kindJoin {
		return t.serveJoin(l, q)
	}
	if k == kindRejoin {
		return t.rejoin(l, q)
	}
	if k == kindAsk {
		if t.forgotten(q) { // the obstacle keeps the source of an earlier release in doubt
			return l.sendJSON(kindAnswer, answer{Forgotten: true, Obstacles: []string{ErrForgotten.Error()}})
		}
		runs, err := t.resolve(q.ID)
		if err != nil {
			return l.refuse(err)
		}
		return l.sendJSON(kindAnswer, answer{Runs: runs})
	}
	if err := t.forget(q.ID); err != nil {
		return errors.Join(err, l.refuse(err))
	}
	return l.sendJSON(kindAnswer, answer{})
}

// receive runs the destination side of a migration. Every failure here is reported to the source.
func (t *Destination) receive(l *stream, h *Hello) (err error) {
	obstacles := t.Host.Obstacles(h)
	if h.Version != h.version() {
		obstacles = append(obstacles, fmt.Sprintf("this node speaks version %d of the protocol, the other one %d; update the older one", Version, h.Version))
	}
	a := answer{Obstacles: obstacles, SharedImages: h.SharedImages, PostCopy: h.PostCopy, Manifest: h.Needs != "", Firewall: len(h.Firewall) > 0}
	if len(obstacles) > 0 || h.Check {
		return l.sendJSON(kindAnswer, a)
	}
	vm, err := t.Host.Prepare(h, l.partReceiver(a))
	if err != nil {
		a.Obstacles = []string{err.Error()}
		return errors.Join(err, l.sendJSON(kindAnswer, a))
	}
	var pages *fetcher
	if h.PostCopy {
		pages = t.newFetcher(h.ID)
	}
	defer t.track(h.ID)() // until it has an outcome
	runs := false
	defer func() {
		pages.decided(runs)
		if !runs {
			_, open := t.resolve(h.ID)
			err = errors.Join(err, vm.Cancel())
			if open != nil {
				return
			}
		}
		t.Host.Ended(h, runs)
	}()
	a.Node, a.Stateless = t.Host.Name(), t.Host.Stateless()
	a.Heartbeats = h.Heartbeats && vm.MayWait()
	a.FanOut = h.FanOut && (!a.Heartbeats || h.FanOutHeartbeats)
	in := newFanIn(vm, a.Heartbeats)
	defer in.end()
	if a.FanOut {
		defer t.offer(h.ID, in)()
	}
	if err := l.sendJSON(kindAnswer, a); err != nil {
		return err
	}
	if err := l.receiveVM(vm, in, pages); err == errFollow && h.Secondary {
		runs, err = t.follow(l, h, vm)
		return err
	} else if err != nil {
		return in.cause(err)
	}
	k, p, err := l.receive(nil)
	if err != nil {
		return err
	}
	if k == kindHold && len(p) == 1 && h.Epoch != 0 {
		t.Host.Hold(h, p[0] == 1)
		// Even if the answer is lost, the cluster may give the VM to this node: when the
		// source dies.
		err := l.sendJSON(kindAnswer, answer{})
		if runs = t.Host.Decided(h); runs {
			return nil
		}
		return err
	}
	if k != kindGo || len(p) != 1 {
		return fmt.Errorf("%w: %q instead of go", ErrProtocol, k)
	}
	decide, _ := t.begin(h.ID)
	if decide == nil {
		err := errors.New("the source has asked what became of the VM, and keeps it")
		return errors.Join(err, l.refuse(err))
	}
	err = vm.Activate(p[0] == 1)
	runs = err == nil
	if errors.Is(err, ErrUnrecorded) {
		decide(false, err)
		return err // no answer: the source asks
	}
	decide(runs, nil)
	if err != nil {
		return errors.Join(err, l.refuse(err))
	}
	_ = l.sendJSON(kindAnswer, answer{Runs: true}) // else it asks
	return nil
}

func (l *stream) refuse(err error) error {
	return l.sendJSON(kindAnswer, answer{Obstacles: []string{err.Error()}})
}

// receiveVM applies content until the VM's state has arrived and is loaded.
func (l *stream) receiveVM(vm Incoming, others *fanIn, pages *fetcher) error {
	var in contentReader
	content := others.writer(0)
	defer others.keepAlive(l, others.end)() // the source closes this connection when it gives up
	l.heap.Force(contentCost)               // the VM was admitted, and the next one sees this
	l.takesState = true
	defer func() { l.takesState = false }()
	for {
		k, p, err := in.receive(l, content)
		if errors.Is(err, budget.ErrExceeded) && k == kindState {
			return errors.Join(err, l.refuse(err))
		} else if err != nil {
			return err
		}
		switch k {
		case kindBarrier:
			err = others.await(p)
		case kindFollow:
			return errFollow
		case kindRound:
			err = l.sendNow(kindRound)
		case kindPostponed:
			if err = l.charge(rangeCopies*len(p), "the ranges of post-copy"); err == nil {
				err = pages.announced(p)
			}
		case kindAddresses, kindConnections:
			err = receiveNetwork(vm, k, p)
		case kindState:
			others.end()
			if err = pages.start(vm); err == nil {
				err = vm.State(p)
			}
			if err != nil {
				return errors.Join(err, l.refuse(err))
			}
			return l.sendJSON(kindAnswer, answer{})
		default:
			err = fmt.Errorf("%w: %q in the middle of a VM", ErrProtocol, k)
		}
		if err != nil {
			return err
		}
	}
}
