package san

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/oplock"
	"ringo/node/log"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
)

const (
	// reserveTime bounds one attempt to take or clear a reservation.
	reserveTime = 5 * time.Second
	// releaseTime bounds the release at a VM's end, which must not run into the timeout of its stop.
	releaseTime = 2 * time.Second
	// restorePause is between two attempts to take a lost reservation again.
	restorePause = 500 * time.Millisecond
	// OwnKey is set in the reservation keys of a node's own VMs. The keys of the cluster's
	// VMs are epochs, which never have it.
	OwnKey = 1 << 63
)

// Guard keeps the persistent reservation on each LUN that a VM writes to. It knows a VM by its key.
type Guard interface {
	// Reserve takes the reservation before the VM reads its first byte. An error keeps the
	// VM from starting.
	Reserve(ctx context.Context, vm string, d block.Shared) error
	// Restore takes it again after the target has dropped it. It is retried until it
	// succeeds or fails with block.ErrFenced.
	Restore(ctx context.Context, vm string, d block.Shared) error
	// Lost is told that the LUN is somebody else's now.
	Lost(vm string, why error)
	// Release is called before the VM closes the LUN.
	Release(ctx context.Context, vm string, d block.Shared)
}

// SetGuard has a guard reserve the LUNs that VMs of the cluster open from now on.
func (m *Manager) SetGuard(g Guard) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.guard = g
}

// guardOf gives the guard of a VM's LUN.
func (m *Manager) guardOf(v *Owner, u *lun) Guard {
	m.mu.Lock()
	defer m.mu.Unlock()
	if v.HA && m.guard != nil {
		return m.guard
	}
	return m.ownGuard(u)
}

// OpenForVM opens the LUN of a VM's disk, and reserves it unless the disk is read-only or multi-writer. While the VM is
// arriving by live migration, the source keeps the reservation. It is taken later, by TakeOver or, for an HA VM, by the
// cluster through Writable.
func (m *Manager) OpenForVM(v *Owner, d *bundle.Disk, arriving bool) (*block.Handle, error) {
	return m.openForVM(v, d, func(r *reservation) error {
		if arriving {
			return nil
		}
		return r.take(m.env.Life)
	})
}

// ReopenForVM opens the LUN of a VM without HA that a live restart has kept. It fails unless the LUN still has this
// node's reservation, since another node may have written to it otherwise.
func (m *Manager) ReopenForVM(v *Owner, d *bundle.Disk) (*block.Handle, error) {
	return m.openForVM(v, d, func(r *reservation) error {
		if err := r.lun.checkStillOwn(m.env.Life); err != nil {
			r.end()
			return errors.Join(fmt.Errorf("LUN %s: %w", r.lun.name, err), m.close(r.lun))
		}
		return r.take(m.env.Life)
	})
}

func (u *lun) checkStillOwn(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reserveTime)
	defer cancel()
	switch f, err := u.disk.Fences(ctx); {
	case errors.Is(err, block.ErrUnsupported): // the VM has run without a reservation too
		return nil
	case errors.Is(err, block.ErrFenced), err == nil && f.Owner != u.ownKey():
		return errors.New("it is not reserved for this node any more")
	case err != nil:
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return nil
}

// openForVM calls reserve for a LUN that the VM alone writes to. After an error, reserve has closed the LUN.
func (m *Manager) openForVM(v *Owner, d *bundle.Disk, reserve func(*reservation) error) (*block.Handle, error) {
	m.mu.Lock()
	name, key := v.VM, v.key()
	m.mu.Unlock()
	u, err := m.open(m.env.Life, d.SAN, hostdisk.VMUser(name))
	if err != nil {
		return nil, err
	}
	if d.ReadOnly || d.MultiWriter {
		return block.NewHandle(u.disk, d.ReadOnly, func() error { return m.close(u) }), nil
	}
	r := m.newReservation(u, key, m.guardOf(v, u))
	r.stays = v.StaysReserved
	if err := reserve(r); err != nil {
		return nil, err
	}
	m.mu.Lock()
	u.writer, u.reservation = v, r
	m.mu.Unlock()
	return block.NewHandle(u.disk, false, r.close), nil
}

// OpenReserved opens a LUN for the node's own use, and reserves it in the same way as for one of the node's VMs.
func (m *Manager) OpenReserved(ctx context.Context, name, user string) (*block.Handle, error) {
	u, err := m.open(ctx, name, user)
	if err != nil {
		return nil, err
	}
	r := m.newReservation(u, "", m.ownGuard(u))
	if err := r.take(ctx); err != nil {
		return nil, err
	}
	return block.NewHandle(u.disk, false, r.close), nil
}

func (m *Manager) newReservation(u *lun, vm string, g Guard) *reservation {
	r := &reservation{manager: m, lun: u, vm: vm}
	r.guard.Store(&g)
	r.life, r.end = context.WithCancel(context.Background())
	u.disk.OnFenced(r.lost)
	return r
}

// take reserves the LUN, or closes it.
func (r *reservation) take(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	err := r.reserve(ctx)
	if err == nil {
		return nil
	}
	if errors.Is(err, block.ErrFenced) {
		err = errcode.WithRemedy(err, remedy.ReleaseUnusedLUN.For(r.lun.name))
	} else if errors.Is(err, block.ErrUnproven) {
		err = errcode.WithRemedy(err, remedy.ReleaseUnprovenLUN.For(r.lun.name))
	}
	r.end()
	return errors.Join(fmt.Errorf("LUN %s: %w", r.lun.name, err), r.manager.closeAfterAbort(r.lun))
}

// OpenReadOnly opens a LUN without a reservation.
func (m *Manager) OpenReadOnly(name, user string) (*block.Handle, error) {
	u, err := m.open(m.env.Life, name, user)
	if err != nil {
		return nil, err
	}
	return block.NewHandle(u.disk, true, func() error { return m.close(u) }), nil
}

// reserve takes the reservation for the start of a VM. One that an own VM of this node has left
// in a crash is removed: this node has the LUN open only once, so that VM does not run.
func (r *reservation) reserve(ctx context.Context) error {
	d := r.lun.disk
	err := r.keeper().Reserve(ctx, r.vm, d)
	if !errors.Is(err, block.ErrFenced) {
		return err
	}
	own := r.lun.ownKey()
	if f, no := d.Fences(ctx); no != nil || !slices.Equal(f.Keys, []uint64{own}) {
		return err
	}
	if err := d.Fence(ctx, own); err != nil {
		return err
	}
	if err := d.Unfence(ctx); err != nil {
		return err
	}
	return r.keeper().Reserve(ctx, r.vm, d)
}

// Writable are the LUNs that a VM of the cluster has open for writing.
func (m *Manager) Writable(key string) (all []block.Shared) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.all {
		if u.writer != nil && u.writer.HA && u.reservation.vm == key {
			all = append(all, u.disk)
		}
	}
	return all
}

// Sever closes the LUNs that a VM cannot write to at the moment, which fails its requests.
func (m *Manager) Sever(v *Owner) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.all {
		if u.writer == v && (u.lost != nil || usablePaths(u.disk.Paths()) == 0) {
			u.writer = nil
			go u.disk.Close()
		}
	}
}

// reservation is one user's reservation of one LUN.
type reservation struct {
	manager *Manager
	lun     *lun
	vm      string                // empty for the node itself
	guard   atomic.Pointer[Guard] // changes under op
	life    context.Context       // ends when the VM closes the LUN
	end     context.CancelFunc
	stays   func() bool  // see Owner.StaysReserved
	op      oplock.Mutex // held during Restore and Release, so that none follows the release
}

func (r *reservation) keeper() Guard { return *r.guard.Load() }

// lost is called when the target no longer has the reservation.
func (r *reservation) lost(why error) {
	r.setLost(why)
	r.manager.env.Log.Warnf("%s: has lost its reservation on %s: %v", r.lun.user, r.lun.name, why)
	go r.restore()
}

func (r *reservation) setLost(why error) {
	r.manager.mu.Lock()
	defer r.manager.mu.Unlock()
	r.lun.lost = why
}

// restore takes the reservation again, unless another writer has it.
func (r *reservation) restore() {
	for {
		err := r.attempt()
		switch {
		case r.life.Err() != nil:
			return
		case err == nil:
			r.setLost(nil)
			r.manager.env.Log.Infof("%s: has its reservation on %s again", r.lun.user, r.lun.name)
			return
		case errors.Is(err, block.ErrFenced):
			r.setLost(err)
			r.manager.env.Log.Errorf("%s: cannot write to %s any more: %v", r.lun.user, r.lun.name, err)
			r.keeper().Lost(r.vm, fmt.Errorf("%s: %w", r.lun.name, err))
			return
		}
		select {
		case <-time.After(restorePause):
		case <-r.life.Done():
		}
	}
}

func (r *reservation) attempt() error {
	r.op.Lock()
	defer r.op.Unlock()
	if err := r.life.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.life, reserveTime)
	defer cancel()
	return r.keeper().Restore(ctx, r.vm, r.lun.disk)
}

// close releases the reservation and closes the LUN.
func (r *reservation) close() error {
	r.end()
	r.op.Lock()
	defer r.op.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), releaseTime)
	defer cancel()
	if usablePaths(r.lun.disk.Paths()) == 0 {
		cancel() // the VM's end does not wait for a path
	}
	if r.isKept() {
		r.manager.env.Log.Infof("LUN %s: stays reserved for this node, since a lost node may still run its VM", r.lun.name)
	} else {
		r.keeper().Release(ctx, r.vm, r.lun.disk)
	}
	return r.manager.close(r.lun)
}

// isKept reports whether the reservation outlasts its VM's run.
func (r *reservation) isKept() bool {
	_, own := r.keeper().(ownGuard)
	return own && r.stays != nil && r.stays()
}

// ownGuard reserves the LUNs of a node's own VMs and swap. It never preempts: nothing says that
// the holder of a reservation has stopped.
type ownGuard struct {
	log  *log.Log
	key  uint64
	user string
}

func (m *Manager) ownGuard(u *lun) Guard { return ownGuard{m.env.Log, u.ownKey(), u.user} }

// ownKey is the reservation key of the node's own VMs. It comes from the initiator name, which
// no other node has and a restart keeps, so that the node finds its own reservation again.
func (u *lun) ownKey() uint64 {
	h := fnv.New64a()
	h.Write([]byte(u.initiator))
	return OwnKey | h.Sum64()
}

// Reserve implements Guard. A VM also starts on a target without persistent reservations.
func (g ownGuard) Reserve(ctx context.Context, _ string, d block.Shared) error {
	err := d.Fence(ctx, g.key)
	if errors.Is(err, block.ErrMedium) { // the error may pass
		err = d.Fence(ctx, g.key)
	}
	if errors.Is(err, block.ErrUnsupported) && !errors.Is(err, block.ErrUnproven) {
		g.log.Warnf("%s: its LUN is not reserved, so nothing keeps other nodes from writing to it: %v", g.user, err)
		return nil
	}
	return err
}

// Restore implements Guard.
func (g ownGuard) Restore(ctx context.Context, _ string, d block.Shared) error {
	err := d.Fence(ctx, g.key)
	if errors.Is(err, block.ErrFenced) { // as it is too if the target restarts meanwhile
		err = d.Fence(ctx, g.key)
	}
	return err
}

// Lost implements Guard. The VM runs on, and its writes fail.
func (ownGuard) Lost(string, error) {}

// Release implements Guard.
func (g ownGuard) Release(ctx context.Context, _ string, d block.Shared) {
	if err := d.Unfence(ctx); err != nil {
		g.log.Warnf("%s: its LUN stays reserved for this node: %v", g.user, err)
	}
}

// Release removes all reservations from a LUN that this node does not use, such as the ones left by a dead node or a
// dissolved cluster. inUse sees the registered keys, and may refuse.
//
// If a fence of the LUN is unproven, Release only waives that proof. That works also while the LUN is in use.
func (m *Manager) Release(ctx context.Context, name string, inUse func(keys []uint64) error) (err error) {
	if d := m.inUse(name); d != nil {
		if waived, err := m.waive(ctx, name, d); waived || err != nil {
			return err
		}
	}
	if u, err := m.find(name, ""); err == nil && u.san.IsShare() {
		return m.releaseOnShare(ctx, name, inUse)
	}
	u, err := m.open(ctx, name, releaser)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.close(u)) }()
	if waived, err := m.waive(ctx, name, u.device); waived || err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, reserveTime)
	defer cancel()
	f, err := u.disk.Fences(ctx)
	otherType := errors.Is(err, block.ErrFenced) // another product has made it
	if err != nil && !otherType || len(f.Keys) == 0 {
		return err
	}
	if err := inUse(f.Keys); err != nil {
		return err
	}
	key := u.ownKey()
	if otherType {
		err = u.disk.ClearReservations(ctx, key)
	} else if err = u.disk.Fence(ctx, key, slices.DeleteFunc(slices.Clone(f.Keys), func(k uint64) bool { return k == key })...); err == nil {
		err = u.disk.Unfence(ctx)
	}
	if err == nil {
		m.env.Log.Warnf("LUN %s: the reservation keys %#x were removed", name, f.Keys)
	}
	return err
}
