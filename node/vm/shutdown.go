package vm

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"ringo/hv"
	"ringo/node/errdefs"
	"ringo/node/log"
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

// ShutDown shuts the guests down: the HA VMs first, and then the LocalStages. Each is powered off after its
// shutdown-timeout. No VM starts afterwards, unless ctx ends first. It waits for post-copy
// migrations from this node.
func (m *Manager) ShutDown(ctx context.Context) error {
	if err := m.AwaitPostCopy(ctx); err != nil {
		return err
	}
	m.beginClosing()
	stages := slices.Concat([]Stage{(*VM).IsHA}, m.LocalStages(), []Stage{AllVMs}) // a live migration may have brought more
	for _, which := range stages {
		m.StopGuests(ctx, time.Time{}, which)
		if ctx.Err() != nil {
			m.closing.Store(false)
			return ctx.Err()
		}
	}
	if err := m.AwaitPostCopy(ctx); err != nil { // one may have switched over meanwhile
		m.closing.Store(false)
		return err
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

// BeginStopping prevents all further starts and incoming migrations. It stores which local VMs are on, so that they
// start again with the node. alone means that only this node stops: the rest of the cluster would count an HA VM that
// stops here as turned off.
func (m *Manager) BeginStopping(alone bool) {
	m.keepsHA.Store(alone)
	m.stopping.Store(true)
	var names []string
	for _, v := range m.Local() {
		if v.isActive() {
			names = append(names, v.Name())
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
}

// isActive reports whether the VM is on, or about to restart.
func (v *VM) isActive() bool { return IsOn(v.machine().State()) || v.state().phase == restarting }

// Stage selects the VMs that shut down together.
type Stage func(*VM) bool

// AllVMs is the last Stage.
func AllVMs(*VM) bool { return true }

// LocalStages returns a Stage for each start-order of the local VMs that are on, the highest first.
func (m *Manager) LocalStages() (stages []Stage) {
	var orders []int
	local := map[*VM]bool{}
	for _, v := range m.Local() {
		local[v] = true
		if v.isActive() {
			orders = append(orders, v.Definition().StartOrder)
		}
	}
	slices.Sort(orders)
	for _, order := range slices.Backward(slices.Compact(orders)) {
		stages = append(stages, func(v *VM) bool { return local[v] && v.Definition().StartOrder >= order })
	}
	return stages
}

// StopGuests asks the selected guests to shut down, and powers each off after its shutdown-timeout.
//
// A non-zero end is the latest time for the power-offs, and replaces the default timeout. The deadline of ctx then
// limits the wait for them. If ctx ends in any other way, the guests stay on.
func (m *Manager) StopGuests(ctx context.Context, end time.Time, which Stage) {
	w, begin := m.Watch(), time.Now()
	defer w.Close()
	timeOf := func(v *VM) time.Duration {
		d := v.Definition()
		switch {
		case !IsOn(v.machine().State()): // only its restart is canceled
			return 0
		case end.IsZero():
			return d.TimeToShutDown()
		}
		return min(cmp.Or(d.ShutdownTimeout, end.Sub(begin)), end.Sub(begin))
	}
	askAll(ctx, slices.DeleteFunc(m.List(), func(v *VM) bool { return !which(v) }))
	stops := map[*VM]chan struct{}{}
	awaited := func() []*VM {
		return slices.DeleteFunc(m.List(), func(v *VM) bool { return !which(v) || !v.isActive() || stops[v] != nil })
	}
	for left := awaited(); len(left) > 0; left = awaited() {
		limit := timeOf(slices.MinFunc(left, func(a, b *VM) int { return cmp.Compare(timeOf(a), timeOf(b)) }))
		select {
		case <-w.C: // a live migration that began earlier may have brought a VM
			askAll(ctx, slices.DeleteFunc(awaited(), func(v *VM) bool {
				return v.state().phase != running || v.machine().State() != hv.StateRunning
			}))
			continue
		case <-time.After(limit - time.Since(begin)):
		case <-ctx.Done():
		}
		if errors.Is(ctx.Err(), context.Canceled) || ctx.Err() != nil && end.IsZero() {
			return
		}
		var late []string
		for _, v := range awaited() {
			on := IsOn(v.machine().State())
			if timeOf(v) <= limit || ctx.Err() != nil {
				stops[v] = stopInBackground(v)
				if on {
					late = append(late, v.Name())
				}
			}
		}
		if len(late) > 0 {
			m.env.Log.Warnf("turned off, since they did not shut down in %s: %s", limit.Round(time.Second), strings.Join(late, ", "))
		}
	}
	for _, off := range stops {
		select {
		case <-off:
		case <-ctx.Done():
		}
	}
}

// stopInBackground powers a VM off, and then closes the channel that it has returned.
func stopInBackground(v *VM) chan struct{} {
	off := make(chan struct{})
	go func() {
		defer close(off)
		if err := v.Stop(); err != nil && !errors.Is(err, hv.ErrState) {
			v.log.Logf(log.LevelError, "%v", err)
		}
	}()
	return off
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
	for _, v := range m.withStandbys() {
		err = errors.Join(err, v.close())
		m.env.Storage.FreeRAMDisks(v.Definition())
	}
	return err
}

// askToShutDown asks a VM in any state to shut down. It resumes a paused guest, which must run to shut down.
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
