package vm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/internal/wait"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/storage/block"
)

// A VM that a live restart has kept is built without any storage: its disks hold their requests until they are open
// again (keptdisks.go). It continues at once if no other node can write to them. Otherwise it is held back until it is
// certain that none has.

const (
	// memberTime is how long a kept VM waits for the node to take up its membership of the cluster.
	memberTime = 2 * time.Minute
	// keptReview is how often a VM that is held back looks whether it has been turned off or given away.
	keptReview = 100 * time.Millisecond
)

var (
	errTurnedOff = errors.New("it was turned off while it waited")
	errGivenAway = errors.New("the cluster has moved it, or turned it off, meanwhile")
)

// Kept is a VM that the last start has handed over. Its owner gives it its frames and its state, and then calls Continue,
// OpenLocalDisks and Finish. After an error it calls GiveUp.
type Kept struct {
	*Incoming
	// OnResume is called when the guest runs again.
	OnResume func()

	description *Description
	disks       []*keptDisk
	media       []*keptMedium
	heldBack    atomic.Bool
	adopted     atomic.Bool // by the cluster
	adoption    wait.Signal
	// poolsOpen is closed, by notePools, once the node has opened its own pools.
	poolsOpen chan struct{}
	notePools func()
}

// ReceiveKept builds a VM for the frames and the state that the last start has handed over.
func (m *Manager) ReceiveKept(d *Description) (*Kept, error) {
	k := &Kept{description: d, poolsOpen: make(chan struct{})}
	k.notePools = sync.OnceFunc(func() { close(k.poolsOpen) })
	k.heldBack.Store(true)
	var err error
	if d.Epoch != 0 {
		k.Incoming, err = m.ha.receiveKept(k)
	} else {
		k.Incoming, err = m.receiveKeptLocal(k)
	}
	if err != nil {
		return nil, err
	}
	k.ContinueUptime(d.BootedAt)
	return k, nil
}

func (m *Manager) receiveKeptLocal(k *Kept) (*Incoming, error) {
	d := k.description
	v, err := m.Find(d.Name)
	if err != nil {
		return nil, err
	}
	if v.ID() != d.ID {
		return nil, errors.New("the settings have another VM of that name")
	}
	if err := v.SetBaseline(d.CPU); err != nil {
		return nil, err
	}
	v.SetKey(d.Key)
	v.setKept(k)
	in, err := v.ReceiveSavedState(d.Definition, d.Nested)
	if err != nil {
		v.setKept(nil)
	}
	return in, err
}

func (h *HA) receiveKept(k *Kept) (*Incoming, error) {
	d := k.description
	v, err := h.createPublished(d.Key, d.Name, d.Definition, &haState{cpu: d.CPU, from: d.Epoch})
	if err != nil {
		return nil, err
	}
	if d.ID != "" {
		v.id.Store(new(d.ID))
	}
	v.setKept(k)
	in, err := v.arrive(fromSaved, d.Nested)
	if err != nil {
		h.Destroy(v)
	}
	return in, err
}

func (v *VM) setKept(k *Kept) { v.update(func(l *lifecycle) { l.kept = k }) }

func (v *VM) isBeingRestored() bool {
	l := v.state()
	return l.kept != nil && l.job == incoming
}

// State restores the vCPUs and devices. Unlike a migration it stores nothing, since no disk is open yet.
func (k *Kept) State(p []byte) error { return k.MigrationDestination.State(p) }

// Continue ends the restore. The guest runs unless it was paused, or is held back.
func (k *Kept) Continue() error {
	v := k.vm
	return v.operate(func() error {
		if err := k.MigrationDestination.Activate(false); err != nil {
			return err
		}
		v.fire(started)
		if k.description.ShutsDown {
			v.fire(shutdownAsked)
		}
		v.update(func(l *lifecycle) {
			l.end(incoming)
			l.begin(reopening)
			l.bootedAt = k.bootedAt
		})
		if k.description.Clustered || k.reservesLUN() {
			return nil
		}
		return k.release()
	})
}

// reservesLUN reports whether only the reservation of a LUN can show that no other node has written to it.
func (k *Kept) reservesLUN() bool {
	reserved := func(d bundle.Disk) bool { return d.SAN != "" && !d.ReadOnly && !d.MultiWriter }
	return !k.vm.IsHA() && slices.ContainsFunc(k.vm.Definition().Disks, reserved)
}

// release lets the guest go on, once. The caller holds op.
func (k *Kept) release() error {
	v := k.vm
	if !IsOn(v.machine().State()) {
		return errTurnedOff
	}
	if !k.heldBack.Swap(false) {
		return nil
	}
	if err := v.manager.env.Networks.SetLinksUp(v.Name()); err != nil {
		return err
	}
	v.agent.start()
	if !k.description.Runs {
		return nil
	}
	if err := v.machine().Resume(); err != nil {
		return err
	}
	k.OnResume()
	return nil
}

// isHeldBack reports whether the guest must not run yet. k may be nil.
func (k *Kept) isHeldBack() bool { return k != nil && k.heldBack.Load() }

// AwaitsCluster reports whether the VM stands still because the node has no lease yet.
func (k *Kept) AwaitsCluster() bool {
	return k.description.Clustered && k.heldBack.Load() && IsOn(k.vm.machine().State())
}

// noteAdoption says that the cluster wants the VM to run on in a new epoch. k may be nil.
func (k *Kept) noteAdoption() {
	if k != nil {
		k.adopted.Store(true)
		k.adoption.Notify()
	}
}

// waiting returns what the VM waits for; "" if nothing. k may be nil.
func (k *Kept) waiting() string {
	if k == nil {
		return ""
	}
	if k.AwaitsCluster() {
		return "waits for its cluster after the node's live restart"
	}
	for _, d := range k.disks {
		if d.IsAwaited() {
			return "waits for its disk " + d.def.Source() + " after the node's live restart"
		}
	}
	return ""
}

// Finish waits for the cluster if the VM depends on it, and opens the disks that other nodes reach too.
func (k *Kept) Finish(ctx context.Context) error {
	v := k.vm
	release := func() error { return v.operate(k.release) }
	if k.description.Clustered {
		if err := k.awaitCluster(ctx); err != nil {
			return err
		}
		if err := k.checkVolumes(); err != nil {
			return err
		}
	}
	if !k.reservesLUN() {
		if err := release(); err != nil {
			return err
		}
	}
	for _, m := range k.media {
		go k.openMedium(ctx, m)
	}
	if err := k.openSharedDisks(ctx); err != nil {
		return err
	}
	if err := release(); err != nil {
		return err
	}
	k.end()
	v.nvram.StartFlush() // the last start may not have stored all of it
	v.applyLiveChanges()
	return nil
}

func (k *Kept) end() {
	k.vm.setKept(nil)
	k.vm.endJob(incoming)
	k.vm.endJob(reopening)
	k.vm.notify()
}

// awaitCluster returns when the node has a lease, and the cluster has adopted an HA VM.
func (k *Kept) awaitCluster(ctx context.Context) error {
	v := k.vm
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for IsOn(v.machine().State()) && wait.Sleep(ctx, keptReview) {
		}
		cancel(errTurnedOff)
	}()
	c, err := v.manager.ha.awaitMember(ctx)
	if err == nil {
		err = c.AwaitLease(ctx)
	}
	if err == nil && v.IsHA() {
		err = k.awaitAdoption(ctx, c)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (h *HA) awaitMember(ctx context.Context) (Cluster, error) {
	joined := h.joined.Watch()
	defer joined.Close()
	for late := time.After(memberTime); ; {
		if c := h.member(); c != nil {
			return c, nil
		}
		select {
		case <-joined.C:
		case <-late:
			return nil, errors.New("the node takes no part in its cluster")
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// awaitAdoption waits for HA.Add and HA.Run. The node has a lease, so its registration has given the VM a new epoch.
func (k *Kept) awaitAdoption(ctx context.Context, c Cluster) error {
	adoption := k.adoption.Watch()
	defer adoption.Close()
	for !k.adopted.Load() {
		x, known := c.LookupKey(k.description.Key)
		if !known || !x.On || x.Owner != c.Self() || x.Previous != k.description.Epoch {
			return errGivenAway
		}
		select {
		case <-adoption.C:
		case <-time.After(keptReview):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// GiveUp discards the guest's memory. It reports whether that is a loss, and not the wish of the guest or of a user.
//
// A VM that had continued boots. One whose restore has failed is left to Autostart, and an HA VM that the cluster has not
// adopted is left to the cluster.
func (k *Kept) GiveUp() (lost bool) {
	v := k.vm
	if ha := v.ha.Load(); ha != nil && ha.abandon() {
		k.end()
		v.manager.ha.Destroy(v)
		return true
	}
	err := v.turnOff(func() error {
		continued := v.state().job == reopening
		wasOn := IsOn(v.machine().State())
		lost = wasOn || v.state().deleted
		if wasOn {
			_ = v.machine().Stop() // it is off in any case, and hv has logged the rest
		}
		v.memory.releaseIfOff()
		k.end()
		if !continued || !wasOn || v.state().deleted {
			return nil
		}
		if v.fire(ended) {
			v.update(countEnd)
		}
		return k.boot()
	})
	if err != nil && !errors.Is(err, errdefs.ErrClosing) {
		v.log.Logf(log.LevelError, "%v", err)
	}
	return lost
}

// boot starts a VM that was given up. The caller holds op.
func (k *Kept) boot() error {
	if k.vm.keeper().wantsRunning() {
		k.vm.policy.startOrRetry("the cluster wants it to run here")
		return nil
	}
	return k.vm.policy.startOrAwaitStorage()
}

// infoOf returns entry i of a description's disks or media.
func infoOf(all []block.Info, i int) (block.Info, error) {
	if i >= len(all) {
		return block.Info{}, fmt.Errorf("%w: the handover lacks it", hv.ErrConfig)
	}
	return all[i], nil
}
