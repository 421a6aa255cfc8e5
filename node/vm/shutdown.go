package vm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/hv"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/storage/clusterpool"
)

// Open returns errdefs.ErrClosing while the node powers off, and nil otherwise.
func (m *Manager) Open() error {
	if m.closing.Load() || m.stopping.Load() {
		return errdefs.ErrClosing
	}
	return nil
}

// hidesStops reports whether an HA VM that stops now has to stay on for the cluster.
func (m *Manager) hidesStops() bool { return m.closing.Load() || m.keepsHA.Load() }

// checkReturned keeps a local VM from a cluster volume while nodes that may have its mirror legs are awaited.
func (h *HA) checkReturned(v *VM) error {
	if c := h.member(); c == nil || v.IsHA() || !slices.ContainsFunc(v.Definition().Disks, h.manager.InClusterPool) || !c.AwaitsNodes() {
		return nil
	}
	return fmt.Errorf("VM %s: its cluster volumes are %w: the cluster waits for its nodes to return", v.Name(), clusterpool.ErrUnavailable)
}

// beginClosing prevents further starts of VMs.
func (m *Manager) beginClosing() {
	m.closing.Store(true)
	m.env.EndLife()
	for _, v := range m.List() {
		_ = v.turnOff(func() error {
			v.fire(restartCanceled)
			return nil
		})
	}
}

// ShutDown asks all guests to shut down, and powers off those that have not after
// ShutdownTimeout. No VM starts afterwards, unless ctx ends first. It waits for post-copy
// migrations from this node.
func (m *Manager) ShutDown(ctx context.Context) error {
	if err := m.AwaitPostCopy(ctx); err != nil {
		return err
	}
	m.beginClosing()
	all := func(*VM) bool { return true }
	if err := m.askAndWait(ctx, time.Now().Add(ShutdownTimeout), all); err != nil {
		m.closing.Store(false)
		return err
	}
	if err := m.AwaitPostCopy(ctx); err != nil { // one may have switched over meanwhile
		m.closing.Store(false)
		return err
	}
	if left := m.namesOn(all); len(left) > 0 {
		m.env.Log.Warnf("turned off, since they did not shut down in %s: %s", ShutdownTimeout, strings.Join(left, ", "))
	}
	for _, v := range m.List() {
		if err := v.close(); err != nil {
			v.log.Logf(log.LevelError, "%v", err)
		}
	}
	return nil
}

// recordTime is how long the guests' shutdown waits for the disk of the settings.
const recordTime = 2 * time.Second

// BeginStopping prevents all further starts and incoming migrations, and stores which local VMs are on, so that
// they start with the node. It returns their start orders, the highest first. alone says that the cluster goes on,
// for which an HA VM that stops would count as turned off.
func (m *Manager) BeginStopping(alone bool) (orders []int) {
	m.keepsHA.Store(alone)
	m.stopping.Store(true)
	var names []string
	for _, v := range m.Local() {
		if IsOn(v.machine().State()) || v.state().phase == restarting {
			names, orders = append(names, v.Name()), append(orders, v.Definition().StartOrder)
		}
	}
	stored := make(chan struct{})
	go func() {
		defer close(stored)
		all := slices.Concat(names, m.env.Config.Store().Running()) // of a start that is not through
		slices.Sort(all)
		if err := m.env.Config.Store().SetRunning(slices.Compact(all)); err != nil {
			m.env.Log.Errorf("only the VMs with autostart will start with the node: %v", err)
		}
	}()
	select {
	case <-stored:
	case <-time.After(recordTime):
		m.env.Log.Warnf("the list of running VMs is not stored yet, so only those with autostart may start with the node")
	}
	slices.Sort(orders)
	slices.Reverse(orders)
	return slices.Compact(orders)
}

// StopGuests asks some guests to shut down, and powers off those that have not by a time. It waits for that until
// the deadline of ctx. If ctx is canceled, the guests stay on.
func (m *Manager) StopGuests(ctx context.Context, end time.Time, which func(*VM) bool) {
	if errors.Is(m.askAndWait(ctx, end, which), context.Canceled) {
		return
	}
	if left := m.namesOn(which); len(left) > 0 {
		m.env.Log.Warnf("turned off, since they did not shut down in time: %s", strings.Join(left, ", "))
	}
	var all sync.WaitGroup
	for _, v := range m.List() {
		if which(v) && (IsOn(v.machine().State()) || v.state().phase == restarting) {
			all.Go(func() {
				if err := v.Stop(); err != nil && !errors.Is(err, hv.ErrState) {
					v.log.Logf(log.LevelError, "%v", err)
				}
			})
		}
	}
	off := make(chan struct{})
	go func() { all.Wait(); close(off) }()
	select {
	case <-off:
	case <-ctx.Done():
	}
}

// askAndWait asks some guests to shut down, and returns when they are off, or at a time.
func (m *Manager) askAndWait(ctx context.Context, end time.Time, which func(*VM) bool) error {
	w := m.Watch()
	defer w.Close()
	askAll(ctx, slices.DeleteFunc(m.List(), func(v *VM) bool { return !which(v) }))
	timeout := time.NewTimer(time.Until(end))
	defer timeout.Stop()
	for len(m.namesOn(which)) > 0 {
		select {
		case <-w.C: // a live migration that began earlier may have brought a VM
			askAll(ctx, slices.DeleteFunc(m.List(), func(v *VM) bool {
				return !which(v) || v.state().phase != running || v.machine().State() != hv.StateRunning
			}))
		case <-timeout.C:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// askAll asks one guest after the other to shut down.
func askAll(ctx context.Context, vms []*VM) {
	for _, v := range vms {
		asked := make(chan struct{})
		go func() {
			defer close(asked)
			// A VM that is frozen for a migration is asked when it runs here again.
			if err := askToShutDown(v); err != nil && !errors.Is(err, hv.ErrMoving) {
				v.log.Logf(log.LevelError, "%v", err)
			}
		}()
		select {
		case <-asked:
		case <-ctx.Done():
		case <-time.After(powerOffGrace): // its guest has reset itself, and waits for memory
		}
	}
}

// Close powers all VMs off immediately and frees their resources. No VM starts afterwards.
func (m *Manager) Close() (err error) {
	m.beginClosing()
	for _, v := range m.List() {
		err = errors.Join(err, v.close())
		m.env.Storage.FreeRAMDisks(v.Definition())
	}
	return err
}

func (m *Manager) namesOn(which func(*VM) bool) (names []string) {
	for _, v := range m.List() {
		if which(v) && IsOn(v.machine().State()) {
			names = append(names, v.Name())
		}
	}
	return names
}

// askToShutDown is Shutdown for any state. A paused guest must run to shut down.
func askToShutDown(v *VM) error {
	switch v.machine().State() {
	case hv.StatePaused:
		if err := v.Resume(); err != nil {
			return err
		}
	case hv.StateRunning:
	default:
		return nil
	}
	v.log.Logf(log.LevelInfo, "VM %s: is asked to shut down", v.Name())
	if err := v.Shutdown(); !errors.Is(err, hv.ErrState) { // else it has just stopped by itself
		return err
	}
	return nil
}
