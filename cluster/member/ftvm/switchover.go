package ftvm

import (
	"context"
	"fmt"
	"time"

	"ringo/api/errcode"
	"ringo/cluster/core/state"
	"ringo/internal/wait"
)

const (
	// busyRetry is how often a switchover is attempted while the VM has another job.
	busyRetry = 200 * time.Millisecond
	// answerTimeout is how long the cluster may take to answer a request.
	answerTimeout = 5 * time.Second
)

// Switchover moves a VM of this node to another node, by way of a secondary there. If the VM has a second secondary,
// that one goes on protecting it. progress may be nil.
func (m *Manager) Switchover(ctx context.Context, v *state.VM, to string, progress func(sent, total uint64)) error {
	short, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	err := m.propose(short, state.SecondaryChange{Op: state.RequestSwitchover, VM: v.Key(), Epoch: v.Epoch, Node: to})
	if err == nil {
		pending, cancel := m.while(ctx, v.Key(), func(now *state.VM) bool { return now.Epoch == v.Epoch && now.Successor().Node == to })
		defer cancel()
		for wait.Sleep(pending, busyRetry) && m.life.Err() == nil {
			if s := m.stream(v.Epoch, func(s *stream) bool { return s.to == to }); s != nil && progress != nil {
				progress(s.copied.Load(), s.total.Load())
			}
		}
		err = ctx.Err()
	}
	if ctx.Err() != nil {
		m.withdraw(v, to)
	}
	switch now := m.record(v.Key()); {
	case now.Owner == to && now.Promoted != 0:
		return nil
	case err != nil:
		return fmt.Errorf("VM %s: switchover to %s: %w", v.Name, to, err)
	case now.Dropped.Node == to && now.Dropped != v.Dropped:
		return errcode.Conflict.Errorf("VM %s: its secondary on %s has failed: %s", v.Name, to, now.Dropped.Why)
	}
	return errcode.Conflict.Errorf("VM %s: it was stopped, changed or taken over during its switchover to %s", v.Name, to)
}

// withdraw undoes the request for a switchover, and drops a secondary that the request has added. was is the VM's
// record before the request.
func (m *Manager) withdraw(was *state.VM, to string) {
	ctx, cancel := context.WithTimeout(m.life, answerTimeout)
	defer cancel()
	c := state.SecondaryChange{Op: state.CancelSwitchover, VM: was.Key(), Epoch: was.Epoch, ID: m.record(was.Key()).SecondaryOn(to).ID}
	if c.ID != was.SecondaryOn(to).ID {
		c.Op = state.DropSecondary
	}
	_ = m.propose(ctx, c) // it may come too late
}

// stream returns a stream of the given epoch for which is returns true, or nil. An epoch belongs to one VM.
func (m *Manager) stream(epoch uint64, is func(*stream) bool) *stream {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.streams {
		if s.epoch == epoch && is(s) {
			return s
		}
	}
	return nil
}

// awaitSwitchover carries out a switchover to this secondary, if one is requested before ctx ends.
func (s *stream) awaitSwitchover(ctx context.Context) {
	for {
		unasked, cancel := s.m.while(ctx, s.key, func(v *state.VM) bool { return !v.Secondary(s.id).Successor })
		<-unasked.Done()
		cancel()
		if ctx.Err() != nil || s.switchOver() {
			return
		}
		wait.Sleep(ctx, busyRetry)
	}
}

// switchOver tries the switchover. It returns false at once if the VM has another job, and otherwise true when the log
// has decided.
func (s *stream) switchOver() bool {
	s.switching.Lock()
	defer s.switching.Unlock()
	abort, err := s.primary.BeginSwitchover()
	if err != nil {
		return false
	}
	began := time.Now()
	if err = s.commit(); err == nil {
		s.m.env.Node.Log.Infof("VM %s: was paused for some %v until the cluster had committed its switchover to %s", s.m.record(s.key).Name, time.Since(began).Round(100*time.Microsecond), s.to)
		return true
	}
	// The commit may still be applied. Only the drop voids it.
	s.drop(fmt.Errorf("switchover: %w", err))
	if s.continuesHere() {
		abort()
	}
	return true
}

// commit freezes the VM, gives each protected secondary the last checkpoint, and hands the VM over.
func (s *stream) commit() error {
	ctx, cancel := context.WithTimeout(s.m.life, s.m.switchoverTime())
	defer cancel()
	v, c := s.m.record(s.key), state.SecondaryChange{Op: state.CommitSwitchover}
	if err := s.sender.Load().Switchover(ctx); err != nil {
		return err
	}
	other := s.m.stream(s.epoch, func(o *stream) bool { return o != s && v.Secondary(o.id).Protected && o.sender.Load() != nil })
	if other != nil && other.sender.Load().Switchover(ctx) == nil {
		c.Keep = other.id
	}
	if err := s.primary.FreezeVolumes(ctx); err != nil {
		return err
	}
	return s.propose(ctx, c)
}
