package ft

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"ringo/hv/migrate"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/snapshot"
)

// spareBodies is how many unused buffers a Receiver keeps, beyond the number that the last checkpoint needed.
const spareBodies = 4

// Standby is the paused VM of a secondary. An hv.MigrationDestination has all methods but the network's.
type Standby interface {
	migrate.NetworkSink
	Memory(at memory.GPA, p []byte) error
	ZeroMemory(at memory.GPA, n uint64) error
	CatchUp(age time.Duration, running bool)
	State([]byte) error
}

// Receiver keeps a Standby at the last whole checkpoint.
type Receiver struct {
	options  Options
	replica  replica
	ready    atomic.Bool
	running  bool
	received time.Time // when the checkpoint began to arrive
}

// NewReceiver returns a Receiver for a VM whose pre-copy is done.
func NewReceiver(vm Standby, o Options) *Receiver {
	return &Receiver{options: o, replica: replica{vm: vm}}
}

// Ready reports whether there is a checkpoint to continue from. It is final once Run has returned.
func (r *Receiver) Ready() bool { return r.ready.Load() }

// Run receives checkpoints until an error, and closes conn. After ErrSwitchover it may be called again,
// for the new primary.
func (r *Receiver) Run(ctx context.Context, conn io.ReadWriteCloser) error {
	heap := r.options.newBuffers()
	defer heap.giveAll()
	l := newLink(ctx, conn, r.options.timeout())
	return l.close(r.run(l, &staging{heap: heap}))
}

func (r *Receiver) run(l *link, s *staging) error {
	if _, err := l.r.Peek(1); err != nil {
		return err
	}
	l.startHeartbeats(r.options.timeout())
	ack := make([]byte, headerSize)
	for {
		end, began, err := s.receive(l)
		if err != nil {
			return err
		}
		if end&flagPoweredOff != 0 {
			r.ready.Store(false)
			_ = l.send(kindAck, ack) // else the cluster drops this secondary
			return ErrPoweredOff
		}
		r.ready.Store(true)
		broken := l.send(kindAck, ack)
		for _, body := range s.bodies[:s.used] {
			if err := r.replica.apply(body); err != nil {
				r.ready.Store(false)
				return err
			}
		}
		r.running, r.received = end&flagRunning != 0, began
		if broken != nil {
			return broken
		}
		if end&flagLast != 0 {
			return ErrSwitchover
		}
	}
}

// Load restores the last checkpoint after Run has returned, and reports whether the VM was running.
func (r *Receiver) Load() (running bool, err error) {
	if !r.Ready() {
		return false, errors.New("the secondary has no checkpoint to continue from")
	}
	vm := r.replica.vm
	var state bytes.Buffer
	w, err := snapshot.NewWriter(&state)
	for i := 0; i < len(r.replica.sections) && err == nil; i++ {
		switch s := &r.replica.sections[i]; s.Schema {
		case schemaConnections:
			err = vm.ExpectConnections(s.Payload)
		case schemaAddresses:
			err = vm.ExpectAddresses(s.Payload)
		default:
			err = w.Section(s)
		}
	}
	if err = errors.Join(err, w.Close()); err != nil {
		return false, err
	}
	vm.CatchUp(time.Since(r.received), r.running)
	return r.running, vm.State(state.Bytes())
}

// staging buffers the messages of one checkpoint, so that nothing is applied before the checkpoint is whole.
type staging struct {
	heap   *buffers
	bodies [][]byte
	used   int
}

// receive reads the next checkpoint into the buffers, and returns the kind of its last message.
func (s *staging) receive(l *link) (end kind, began time.Time, err error) {
	if len(s.bodies) > s.used+spareBodies {
		s.bodies = resize(s.bodies, len(s.bodies)-1)
		s.heap.give(maxBody)
	}
	for s.used = 0; end&kindEnd == 0; s.used++ {
		var size int
		if end, size, err = l.next(); err != nil {
			return 0, began, err
		}
		if end != kindRecords && end&^(flagRunning|flagLast|flagPoweredOff) != kindEnd {
			return 0, began, fmt.Errorf("%w: %q from a primary", migrate.ErrProtocol, end)
		}
		if s.used == 0 {
			began = time.Now()
		}
		if s.used == len(s.bodies) {
			if !s.heap.take(maxBody) {
				return 0, began, fmt.Errorf("%w: the secondary has no memory for a checkpoint of over %d MiB", budget.ErrExceeded, s.used*maxBody>>20)
			}
			s.bodies = append(s.bodies, make([]byte, maxBody))
		}
		s.bodies[s.used] = s.bodies[s.used][:size]
		if _, err := io.ReadFull(l.r, s.bodies[s.used]); err != nil {
			return 0, began, err
		}
	}
	return end, began, nil
}
