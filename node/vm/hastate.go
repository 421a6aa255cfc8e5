package vm

import (
	"context"
	"errors"
	"fmt"

	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/storage/clusterpool"
)

// haState is the part of a VM that only an HA VM has.
type haState struct {
	vm   *VM
	cpu  *cpuid.Baseline // nil: the host's
	from uint64          // the VM's epoch before its live migration or the node's live restart; 0 without one

	// VM.mu guards the rest.
	onStop   func(error) // nil until the cluster has added or adopted the VM
	reported uint64      // the last run whose end was reported to onStop
	idle     bool        // onStop was called, and the VM was not started since
	leftOff  bool        // reportOff has called it: a Run that is still under way must not start the VM
	outgoing *Outgoing   // a live migration whose outcome the cluster decides
	incoming *Incoming   // likewise, once all of the VM has arrived
}

// haState returns nil for a local VM, and if v is nil.
func (v *VM) haState() *haState {
	if v == nil {
		return nil
	}
	return v.ha.Load()
}

// adopt hands a VM over to the cluster, if it has completely migrated in from the given epoch, if a live restart has kept
// it from there, or if its HA is being turned on. s may be nil.
func (s *haState) adopt(from uint64, onStop func(error)) bool {
	if s == nil {
		return false
	}
	s.vm.mu.Lock()
	defer s.vm.mu.Unlock()
	l := &s.vm.life
	complete := s.incoming != nil || l.job == switching || l.job == reopening
	if s.onStop != nil || l.deleted || !complete || s.from != from {
		return false
	}
	s.onStop = onStop
	return true
}

// adopted is false for the destination of a live migration that is not committed yet.
func (s *haState) adopted() bool {
	if s == nil {
		return false
	}
	s.vm.mu.Lock()
	defer s.vm.mu.Unlock()
	return s.onStop != nil
}

// abandon marks an incoming VM as deleted, unless the cluster has adopted it.
func (s *haState) abandon() bool {
	s.vm.mu.Lock()
	defer s.vm.mu.Unlock()
	s.vm.life.deleted = s.vm.life.deleted || s.onStop == nil
	return s.onStop == nil
}

// leaseExpired reports whether the VM is paused because its lease has run out.
func (v *VM) leaseExpired() bool {
	m := v.machine()
	return m.State() == hv.StatePaused && m.Reason().Cause == hv.CauseDeadline
}

func (s *haState) isLeftOff() bool {
	s.vm.mu.Lock()
	defer s.vm.mu.Unlock()
	return s.leftOff
}

// ensureRunning resumes or starts the VM.
func (s *haState) ensureRunning() {
	v := s.vm
	_ = v.operate(func() error {
		switch l, state := v.state(), v.machine().State(); {
		case l.deleted: // its live migration was canceled just now
			s.reportStartFailure(fmt.Errorf("%w: %q", errdefs.ErrNoVM, v.Name()))
		case l.job == switching, l.kept.isHeldBack():
		case v.leaseExpired():
			if err := v.machine().Resume(); err != nil && !errors.Is(err, hv.ErrMoving) {
				v.log.Logf(log.LevelError, "%v", err)
			}
		case v.manager.ha.isPinned(v.Key()), s.isLeftOff():
		case l.phase != restarting && !IsOn(state) && state != hv.StateCrashed:
			v.policy.startOrRetry("the cluster wants it to run here")
		}
		return nil
	})
}

// finishMigration resumes a VM on this node that was migrating in or out, switching, or kept.
func (s *haState) finishMigration() {
	v := s.vm
	var out *Outgoing
	err := v.operate(func() error {
		v.mu.Lock()
		in := s.incoming
		out = s.outgoing
		s.outgoing, s.incoming = nil, nil
		v.mu.Unlock()
		switch {
		case out != nil:
			return out.abort()
		case in != nil:
			return resumeIncoming(in)
		case s.adopted():
			v.endSwitch(v.instances.leaseEnd())
			v.state().kept.noteAdoption()
		}
		return nil
	})
	if err == nil && out != nil {
		err = out.ShutDownIfClosing()
	}
	if err != nil {
		v.log.Logf(log.LevelError, "VM %s: %v", v.Name(), err)
	}
}

// resumeIncoming activates a VM that has arrived. If that fails, the VM is stopped and can be
// started again. The caller holds op.
func resumeIncoming(in *Incoming) error {
	defer in.End()
	err := in.takeDisks()
	if err == nil {
		err = in.activate(in.run)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("it has migrated here and cannot resume, so it is restarted: %w", err), in.cancel())
	}
	return nil
}

// reportStopped tells the cluster, once for each run, that the VM is stopped and will not restart
// by itself. The caller holds op.
func (s *haState) reportStopped() { s.report(false) }

// reportOff tells the cluster that the VM is stopped, even if it has never run here.
func (s *haState) reportOff() { s.report(true) }

func (s *haState) report(always bool) {
	v := s.vm
	if state := v.machine().State(); IsOn(state) || state == hv.StateCrashed || v.manager.hidesStops() || v.manager.ha.isPinned(v.Key()) {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if l := &v.life; s.onStop != nil && !l.deleted && l.phase == stopped && l.resuming == nil && (always || l.starts != s.reported) {
		s.reported, s.idle, s.leftOff = l.starts, true, always
		go s.onStop(nil)
	}
}

// reportStartFailure tells the cluster that the VM cannot be started. The node retries until the
// cluster decides something else. The caller holds op.
func (s *haState) reportStartFailure(why error) {
	if s.vm.manager.Open() != nil {
		return
	}
	s.vm.mu.Lock()
	defer s.vm.mu.Unlock()
	if s.onStop != nil {
		s.idle = true
		go s.onStop(why)
	}
}

// Handover is the source side of a live migration.
type Handover struct{ *Outgoing }

// Handover prepares the VM's cluster volumes for a short freeze.
func (o *Outgoing) Handover() Handover {
	o.vm.backends.volumes.each((*clusterpool.Disk).Hurry)
	return Handover{o}
}

// AwaitCluster leaves the outcome to the cluster: HA.Run resumes the VM here, and HA.Destroy removes it.
func (o *Outgoing) AwaitCluster() Handover {
	o.vm.mu.Lock()
	defer o.vm.mu.Unlock()
	o.vm.ha.Load().outgoing = o
	return o.Handover()
}

// Freeze pauses the VM, and quiesces the images and cluster volumes that the destination takes over.
func (h Handover) Freeze(ctx context.Context) error {
	if err := h.Outgoing.Freeze(ctx); err != nil {
		return err
	}
	return h.vm.freezeStorage(ctx)
}

func (v *VM) freezeStorage(ctx context.Context) error {
	if err := v.machine().NVRAM().AwaitCommit(ctx); err != nil {
		return fmt.Errorf("a UEFI variable is being stored: %w", err)
	}
	if err := v.backends.flushSharedImages(ctx); err != nil {
		return err
	}
	return v.backends.volumes.freeze(ctx)
}

// Ran reports whether the VM was running, or was paused only because this node's lease had expired.
func (h Handover) Ran() bool { return h.Outgoing.Ran() || h.vm.leaseExpired() }

// AwaitCluster marks an HA VM as completely received. HA.Run activates it, running or paused.
func (in *Incoming) AwaitCluster(run bool) {
	in.vm.mu.Lock()
	defer in.vm.mu.Unlock()
	in.run, in.vm.ha.Load().incoming = run, in
}
