package ftvm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"ringo/cluster/core/state"
	"ringo/hv/ft"
	"ringo/hv/migrate"
	"ringo/internal/wait"
	"ringo/node/errdefs"
	"ringo/node/migration"
	"ringo/node/vm"
)

var (
	_ migration.Secondaries = (*Manager)(nil)

	errUnlisted = errors.New("the cluster has no such secondary on this node")
)

// secondary is a standby VM after its pre-copy.
type secondary struct {
	m        *Manager
	key      string // of the VM
	id       uint64
	in       *vm.Incoming
	receiver *ft.Receiver

	rejoins  chan rejoin
	deaf     chan struct{}  // closed when it accepts no more checkpoints
	promoted chan *state.VM // from TakeOver
	done     chan struct{}  // closed when it has taken over, or never will
}

// rejoin is the connection of the new primary after a switchover.
type rejoin struct {
	conn  io.ReadWriteCloser
	ended chan struct{}
}

// Admit implements migration.Secondaries.
func (m *Manager) Admit(h *migrate.Hello) error {
	if m.env.Node.GoingDown() {
		return errdefs.ErrClosing
	}
	ctx, cancel := context.WithTimeout(m.life, answerTimeout)
	defer cancel()
	if err := m.env.Agent.CatchUp(ctx); err != nil {
		return err
	}
	_, err := m.listedID(h)
	return err
}

func (m *Manager) listedID(h *migrate.Hello) (uint64, error) {
	v := m.record(h.VMKey())
	x := v.SecondaryOn(m.env.Self)
	if x.ID == 0 || x.Protected || helloID(x.ID) != h.ID || v.Epoch != h.Epoch {
		return 0, errUnlisted
	}
	return x.ID, nil
}

// Follow implements migration.Secondaries.
func (m *Manager) Follow(h *migrate.Hello, in *vm.Incoming, conn io.ReadWriteCloser) bool {
	id, err := m.listedID(h)
	if err != nil {
		return false
	}
	options := ft.Options{Timeout: m.env.Timeout, Heap: in.VM().HostMemory(), Reserved: in.Buffers().Bytes()}
	s := &secondary{
		m: m, key: h.VMKey(), id: id, in: in, receiver: ft.NewReceiver(in, options),
		rejoins: make(chan rejoin), deaf: make(chan struct{}), promoted: make(chan *state.VM), done: make(chan struct{}),
	}
	m.mu.Lock()
	m.secondaries[h.ID] = s
	m.mu.Unlock()
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.secondaries, h.ID)
		close(s.done)
	}()
	listed, cancel := m.while(m.life, s.key, func(v *state.VM) bool { return v.Secondary(id).ID != 0 })
	defer cancel()
	go s.reportFitness(listed)
	s.suspect(listed, s.receive(listed, conn))
	return s.awaitTakeover()
}

func (m *Manager) secondary(id string) *secondary {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.secondaries[id]
}

// Rejoin implements migration.Secondaries.
func (m *Manager) Rejoin(id string) (func(io.ReadWriteCloser), error) {
	s := m.secondary(id)
	if s == nil {
		return nil, errUnlisted
	}
	return func(conn io.ReadWriteCloser) {
		r := rejoin{conn, make(chan struct{})}
		select {
		case s.rejoins <- r:
			<-r.ended
		case <-s.deaf:
		}
	}, nil
}

// receive takes checkpoints, and returns why they have ended. After a switchover it continues with the new primary.
func (s *secondary) receive(ctx context.Context, conn io.ReadWriteCloser) error {
	defer close(s.deaf)
	err := s.receiver.Run(ctx, conn)
	for !errors.Is(err, ft.ErrSilent) {
		// A primary that closes the connection is alive, and gets the time to commit its decision.
		patience, rejoins := s.m.env.Timeout, chan rejoin(nil)
		if errors.Is(err, ft.ErrSwitchover) {
			patience, rejoins = s.m.switchoverTime(), s.rejoins
		}
		select {
		case r := <-rejoins:
			err = s.receiver.Run(ctx, r.conn)
			close(r.ended)
		case <-time.After(patience):
			return err
		case <-ctx.Done():
			return err
		}
	}
	return err
}

// suspect proposes the secondary's promotion, or its drop if it cannot take over. It repeats that until the log no
// longer lists the secondary. While it is unfit it proposes nothing: it is dropped by a living primary, and promoted by
// the leader otherwise.
func (s *secondary) suspect(listed context.Context, why error) {
	n := s.m.env.Node
	able := s.receiver.Ready() && vm.IsOn(s.in.VM().Machine().State()) && n.VMs.Open() == nil
	if able && errors.Is(why, ft.ErrSilent) {
		wait.Sleep(listed, s.m.graceOfSecondary())
	}
	for listed.Err() == nil && s.m.awaitLeader(listed) {
		v := s.m.record(s.key)
		c := state.SecondaryChange{Op: state.DropSecondary, VM: s.key, Epoch: v.Epoch, ID: s.id}
		switch {
		case v.Secondary(s.id).ID == 0:
			return
		case able && v.Secondary(s.id).Protected && s.whyUnfit() != "":
			wait.Sleep(listed, s.m.env.Timeout)
			continue
		case able: // the log refuses it unless it is protected by then
			n.Log.Warnf("VM %s: its secondary asks to take over from %s: %s", s.m.record(s.key).Name, v.Owner, reason(why))
			c.Op = state.Promote
		case !errors.Is(why, ft.ErrPoweredOff):
			c.Why = reason(why)
		}
		if s.m.propose(listed, c) != nil && !s.m.record(s.key).Secondary(s.id).Protected {
			able = false
		}
	}
}

// awaitTakeover waits for the log's decision. It reports whether the secondary was promoted, and is now one of the
// node's VMs.
func (s *secondary) awaitTakeover() bool {
	ctx, cancel := s.m.while(s.m.life, s.key, func(v *state.VM) bool { return v.On && v.Promoted == s.id })
	defer cancel()
	select {
	case <-ctx.Done():
		return false
	case v := <-s.promoted:
		err := s.takeOver(v)
		if err != nil {
			s.m.env.Node.Log.Errorf("VM %s: its secondary cannot take over, so it is restarted: %v", s.m.record(s.key).Name, err)
		}
		return err == nil
	}
}

// TakeOver is called before vm.HA.Add. If the log has promoted a secondary on this node, it restores that secondary's
// checkpoint, so that Add adopts the VM instead of booting it.
func (m *Manager) TakeOver(v *state.VM) {
	if s := m.secondary(helloID(v.Promoted)); s != nil {
		select {
		case s.promoted <- v:
			<-s.done
		case <-s.done:
		}
	}
}

func (s *secondary) takeOver(v *state.VM) error {
	if !s.receiver.Ready() {
		return errors.New("it has no checkpoint of a running guest")
	}
	running, err := s.receiver.Load()
	if err != nil {
		return err
	}
	for _, x := range v.Secondaries {
		if !x.Protected {
			continue
		}
		if err := s.inherit(v, x); err != nil {
			return fmt.Errorf("its secondary on %s: %w", x.Node, err)
		}
	}
	return s.in.Promote(v.Previous, running)
}

// inherit starts the stream to a secondary that has stayed through the switchover, and holds the VM's output for it. If
// that is impossible, it drops the secondary.
func (s *secondary) inherit(v *state.VM, x state.Secondary) (err error) {
	next := s.m.newStream(v, x)
	next.vm = s.in.VM()
	if next.primary, err = next.vm.Protect(next.vm.Definition(), next.to, next.stats); err != nil {
		return s.m.DropSecondaries(s.m.life, s.key)
	}
	next.primary.SkipPreCopy()
	s.m.start(next)
	return nil
}
