package vm

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/internal/locked"
	"ringo/internal/wait"
	"ringo/node/store"
)

const (
	// standstillTime is how long a live restart waits for operations that are under way, and then for the settings' disk.
	standstillTime  = 10 * time.Second
	standstillRetry = 5 * time.Millisecond
)

// Standstill holds the settings and the VMs for a live restart. Guests run, but edits and operations wait until End: a
// power-off would free the frames that a record names, and a VM that starts would have no record.
type Standstill struct {
	manager *Manager
	held    []*VM
	// afterFault says that a goroutine has stopped in the middle of its work, perhaps of an edit.
	afterFault bool

	mu     sync.Mutex // a transaction serves one goroutine at a time
	tx     store.Tx
	locked bool // tx is valid
}

// BeginStandstill holds all VMs. It also stores the NVRAM of those that are off.
func (m *Manager) BeginStandstill(ctx context.Context) (*Standstill, error) {
	ctx, cancel := context.WithTimeout(ctx, standstillTime)
	defer cancel()
	s := &Standstill{manager: m}
	if err := s.holdAll(ctx); err != nil {
		return nil, err
	}
	stored := make(chan struct{})
	go func(all []*VM) {
		defer close(stored)
		for _, v := range all {
			if !IsOn(v.machine().State()) && v.keeper().retriesNVRAM() {
				v.nvram.Flush()
			}
		}
		_ = m.env.Config.Store().Err() // it waits for a write that is under way
	}(s.held)
	select {
	case <-stored:
		return s, nil
	case <-ctx.Done():
		s.End()
		return nil, fmt.Errorf("the node's settings are not stored: %w", ctx.Err())
	}
}

// BeginSalvage is BeginStandstill after a panic, which may have left locks held for good. It goes on without those that
// it cannot get until ctx ends.
func (m *Manager) BeginSalvage(ctx context.Context) *Standstill {
	s := &Standstill{manager: m, afterFault: true}
	if s.holdAll(ctx) != nil {
		_ = s.holdFree()
	}
	return s
}

// holdAll takes all locks or none, so that one stuck VM blocks no other.
func (s *Standstill) holdAll(ctx context.Context) error {
	for {
		busy := s.holdFree()
		if busy == "" {
			return nil
		}
		s.release()
		if !wait.Sleep(ctx, standstillRetry) {
			return fmt.Errorf("an operation on %s does not end: %w", busy, ctx.Err())
		}
	}
}

// holdFree takes the locks that are free, and names the owner of one that is not.
func (s *Standstill) holdFree() (busy string) {
	if s.tx, s.locked = s.manager.env.Config.TryLock(); !s.locked {
		busy = "the settings"
	}
	for _, v := range s.manager.List() {
		if v.op.TryLock() {
			s.held = append(s.held, v)
		} else {
			busy = "VM " + v.Name()
		}
	}
	return busy
}

func (s *Standstill) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.held {
		v.op.Unlock()
	}
	if s.locked {
		s.tx.Unlock()
	}
	s.held, s.locked = nil, false
}

// On returns the held VMs that are on.
func (s *Standstill) On() []*VM {
	return slices.DeleteFunc(slices.Clone(s.held), func(v *VM) bool { return !IsOn(v.machine().State()) })
}

// End follows the Abort of each Departing.
func (s *Standstill) End() {
	all := s.held
	s.release()
	for _, v := range all {
		_ = v.operate(func() error { return nil }) // which notices a guest that has ended meanwhile
	}
}

// Wanted names the VMs that are on, or that the node was about to start.
func (m *Manager) Wanted() (names []string) {
	for _, v := range m.List() {
		if v.isActive() || v.restartsAfterItsEnd() || !m.autostarted.Load() && v.state().starts == 0 && m.autostarts(v) {
			names = append(names, v.Name())
		}
	}
	return names
}

// restartsAfterItsEnd reports whether a guest has ended, and its policy, which is yet to be applied, starts it again.
func (v *VM) restartsAfterItsEnd() bool {
	if v.state().phase != running {
		return false
	}
	if v.machine().State() == hv.StateCrashed {
		return v.Definition().OnCrash == bundle.CrashRestart
	}
	return v.Definition().OnPoweroff == bundle.PoweroffRestart
}

// CheckSettled returns what a VM is in the middle of; nil if it is simply on or off.
func (v *VM) CheckSettled() error {
	switch l := v.state(); {
	case l.job != noJob:
		return errBusy(v, l.job)
	case l.resuming != nil:
		return fmt.Errorf("VM %s: it resumes from hibernation", v.Name())
	case IsOn(v.machine().State()) && len(v.Restores()) > 0: // a write of the copy could land after the restart
		return fmt.Errorf("VM %s: its live restore has not ended", v.Name())
	}
	return nil
}

// FaultTolerant names the VMs of which this node has the primary with a secondary, or a secondary.
func (m *Manager) FaultTolerant() (names []string) {
	standbys := locked.Get(&m.mu, func() []*VM { return m.standbys })
	for _, v := range standbys {
		names = append(names, v.Name())
	}
	for _, v := range m.HAVMs() {
		if len(v.state().primaries) > 0 {
			names = append(names, v.Name())
		}
	}
	return names
}
