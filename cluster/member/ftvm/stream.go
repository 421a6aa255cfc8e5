package ftvm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"ringo/cluster/core/state"
	"ringo/hv/ft"
	"ringo/hv/migrate"
	"ringo/internal/oplock"
	"ringo/internal/wait"
	"ringo/node/vm"
)

// startTimeout is how long a stream waits for its VM to be on.
const startTimeout = time.Minute

// streamKey identifies a stream. A secondary keeps its ID through a switchover.
type streamKey struct{ epoch, id uint64 }

// stream is the primary's side of one secondary.
type stream struct {
	streamKey
	m   *Manager
	key string // of the VM
	to  string
	// switching is shared by the streams of a VM, and held until a switchover is decided.
	switching *oplock.Mutex

	vm       *vm.VM
	primary  *vm.Primary // nil until the VM is tracked
	eligible bool        // the log may have the secondary as protected

	sender        atomic.Pointer[ft.Sender] // nil during the pre-copy
	copied, total atomic.Uint64
}

func (m *Manager) newStream(v *state.VM, x state.Secondary) *stream {
	return &stream{streamKey: streamKey{v.Epoch, x.ID}, m: m, key: v.Key(), to: x.Node, eligible: x.Protected, switching: new(oplock.Mutex)}
}

func (s *stream) listed(v *state.VM) bool { return v.Epoch == s.epoch && v.Secondary(s.id).ID != 0 }

func (s *stream) propose(ctx context.Context, c state.SecondaryChange) error {
	c.VM, c.Epoch, c.ID = s.key, s.epoch, s.id
	return s.m.propose(ctx, c)
}

// run protects the VM until that fails or is no longer wanted, and then has the log drop the secondary.
func (s *stream) run() {
	ctx, cancel := s.m.while(s.m.life, s.key, s.listed)
	defer cancel()
	err := s.protect(ctx)
	if ctx.Err() != nil || errors.Is(err, ft.ErrPoweredOff) || errors.Is(err, ft.ErrSwitchover) || s.vm != nil && !s.isOn() {
		err = nil
	}
	if !s.eligible { // it cannot be promoted, so the output need not wait for the drop
		s.release()
	}
	if err != nil && s.eligible && s.vm != nil {
		s.yieldIfUnfit(ctx)
	}
	s.switching.Lock()
	s.drop(err)
	s.switching.Unlock()
	if s.primary != nil && !s.continuesHere() {
		s.primary.End()
		return
	}
	s.release()
}

func (s *stream) isOn() bool { return vm.IsOn(s.vm.Machine().State()) }

// drop proposes to drop the secondary. It returns when the log no longer lists it in this epoch, or when the manager
// stops. why is the failure, or nil.
func (s *stream) drop(why error) {
	listed, cancel := s.m.while(s.m.life, s.key, s.listed)
	defer cancel()
	if !s.listed(s.m.record(s.key)) || !s.m.awaitLeader(listed) {
		return
	}
	if s.propose(s.m.life, state.SecondaryChange{Op: state.DropSecondary, Why: reason(why)}) == nil && why != nil {
		s.m.env.Node.Log.Warnf("VM %s: its secondary on %s is dropped: %s", s.m.record(s.key).Name, s.to, reason(why))
	}
}

// continuesHere reports, after drop, whether this instance of the VM goes on, and so may release its output. Only a
// node with a lease knows that. A node that is replaying the log may be about to learn of a failover, and its old
// frames would mislead the switches.
func (s *stream) continuesHere() bool {
	for {
		if !s.isOn() {
			v := s.m.record(s.key)
			return v.Epoch == s.epoch && !s.listed(v)
		}
		if s.m.mayRun() {
			v := s.m.record(s.key)
			if here, epoch := s.m.env.Owned(s.key); here == s.vm && epoch == v.Epoch {
				return !s.listed(v)
			}
		}
		if !wait.Sleep(s.m.life, pollInterval) {
			return false
		}
	}
}

// release lets the VM go on without this secondary.
func (s *stream) release() {
	if s.primary == nil {
		return
	}
	s.switching.Lock() // Abort would resume a VM that is frozen for the other secondary
	defer s.switching.Unlock()
	if err := s.primary.Abort(); err != nil && s.isOn() {
		s.m.env.Node.Log.Errorf("VM %s: %v", s.m.record(s.key).Name, err)
	}
	s.primary.End()
	s.primary = nil
}

func (s *stream) protect(ctx context.Context) error {
	if err := s.awaitVM(ctx); err != nil {
		return err
	}
	connected, cancel := context.WithCancel(ctx)
	defer cancel()
	if s.eligible { // output is held already
		defer time.AfterFunc(s.m.switchoverTime(), func() {
			if s.sender.Load() == nil {
				cancel()
			}
		}).Stop()
	}
	dial := s.m.env.Dial(s.to)
	conn, err := dial(connected)
	if err != nil {
		return fmt.Errorf("connect to %s: %w", s.to, err)
	}
	context.AfterFunc(connected, func() { _ = conn.Close() }) // not here: TLS may wait seconds for a dead peer
	if s.eligible {
		err = migrate.Rejoin(conn, helloID(s.id), s.to)
	} else {
		err = s.seed(ctx, conn)
	}
	if err != nil {
		return err
	}
	return s.send(ctx, conn)
}

// awaitVM waits until the node has started or resumed the VM.
func (s *stream) awaitVM(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		if v, epoch := s.m.env.Owned(s.key); v != nil && epoch == s.epoch && vm.IsOn(v.Machine().State()) && !v.IsIncoming() {
			s.vm = v
			return nil
		}
		if !wait.Sleep(ctx, pollInterval) {
			return errors.New("the VM is not running")
		}
	}
}

func (s *stream) seed(ctx context.Context, conn io.ReadWriteCloser) error {
	for {
		hello, described, err := s.m.env.Node.Migrations.Describe(ctx, s.vm)
		if err == nil {
			s.primary, err = s.vm.Protect(described, s.to, s.stats)
		}
		if errors.Is(err, vm.ErrRedefined) {
			continue
		} else if err != nil {
			return err
		}
		hello.ID, hello.Epoch = helloID(s.id), s.epoch
		var o migrate.Options
		o.Progress = func(sent, total uint64) {
			s.total.Store(total)
			s.copied.Store(sent)
		}
		return migrate.Seed(ctx, conn, hello, s.primary, o)
	}
}

// send runs the checkpoints, and returns why they have ended.
func (s *stream) send(ctx context.Context, conn io.ReadWriteCloser) error {
	sender := ft.NewSender(s.primary.Primary, ft.Options{
		Timeout: s.m.env.Timeout, Network: s.primary, Heap: s.vm.HostMemory(), Reserved: s.primary.Buffers().Bytes(),
	})
	s.sender.Store(sender)
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		defer cancel()
		ended <- sender.Run(ctx, conn)
	}()
	select {
	case <-ctx.Done():
	case <-sender.Protected():
		s.eligible = true
		if s.propose(ctx, state.SecondaryChange{Op: state.MarkProtected}) == nil {
			s.m.env.Node.Log.Infof("VM %s: is protected by its secondary on %s", s.m.record(s.key).Name, s.to)
			s.awaitSwitchover(ctx)
		}
	}
	cancel()
	return <-ended
}

// stats returns zeros during the pre-copy.
func (s *stream) stats() ft.Stats {
	if sender := s.sender.Load(); sender != nil {
		return sender.Stats()
	}
	return ft.Stats{}
}
