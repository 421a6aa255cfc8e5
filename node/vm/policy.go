package vm

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node/log"
	"ringo/node/storage/san"
	"ringo/storage/clusterpool"
)

// policy starts a VM automatically: with the node, and after a crash or a power-off.
type policy struct {
	vm           *VM
	backoff      backoff // under VM.op
	autostartErr atomic.Pointer[error]
	startErr     atomic.Pointer[error] // of the last start, by anybody
}

// onStop is called by hv when the VM has stopped by itself, or was paused at the end of its lease.
func (pol *policy) onStop(r hv.Reason) {
	v := pol.vm
	_ = v.operate(func() error {
		if r.Cause == hv.CauseDeadline && !v.instances.isRevoked() {
			v.log.Logf(log.LevelWarn, "VM %s: paused: the node has no quorum (%s)", v.Name(), r)
		}
		return nil
	})
}

func countEnd(l *lifecycle) { l.ends++ }

// handleEnd applies the on-poweroff or on-crash policy, once for each run. The caller holds op.
func (pol *policy) handleEnd() error {
	v := pol.vm
	s, asked := v.machine().State(), v.state().phase == shuttingDown
	if IsOn(s) || !v.fire(ended) {
		return nil
	}
	defer v.update(countEnd)
	if s == hv.StateCrashed {
		pol.handleCrash(v.machine().Reason())
		return nil
	}
	v.memory.releaseIfOff()
	if v.Definition().OnPoweroff == bundle.PoweroffRestart && !asked {
		pol.scheduleRestart("on-poweroff: restart")
	}
	return nil
}

// handleCrash applies the on-crash policy to a VM whose state hv has kept for inspection.
func (pol *policy) handleCrash(r hv.Reason) {
	v := pol.vm
	d, report := v.Definition(), ""
	if r.Report != nil {
		report = "\n" + r.Report.String()
	}
	v.log.Logf(log.LevelError, "VM %s: crashed: %s%s", d.Name, r, report)
	if r.Cause == hv.CauseSourceLost && v.keeper().wantsRunning() { // a node has failed, not the guest
		_ = v.machine().Stop()
		v.memory.releaseIfOff()
		pol.scheduleRestart("the cluster wants it to run here")
		return
	}
	if d.OnCrash == bundle.CrashKeep {
		v.log.Logf(log.LevelInfo, "VM %s: kept for inspection (on-crash: keep)", d.Name)
		return
	}
	_ = v.machine().Stop() // it is off in any case, and hv has logged the rest
	v.memory.releaseIfOff()
	if d.OnCrash == bundle.CrashRestart {
		pol.scheduleRestart("on-crash: restart")
	}
}

// scheduleRestart starts the VM after a backoff, and retries until that succeeds. The caller holds op.
func (pol *policy) scheduleRestart(why string) {
	v := pol.vm
	if v.manager.Open() != nil {
		return
	}
	if !IsOn(v.machine().State()) && v.fire(ended) { // a start has failed before the last end was handled
		v.update(countEnd)
	}
	r := &restart{}
	due := func() error {
		if v.state().restart != r {
			return nil
		}
		v.update(func(l *lifecycle) {
			l.fire(restartCanceled)
			l.startedAt = time.Now()
		})
		pol.startOrRetry(why)
		return nil
	}
	v.update(func(l *lifecycle) {
		if !l.fire(restartScheduled) {
			return
		}
		delay := pol.backoff.next(time.Since(l.startedAt))
		r.at, r.timer = time.Now().Add(delay), time.AfterFunc(delay, func() { _ = v.operate(due) })
		l.restart = r
		v.log.Logf(log.LevelInfo, "VM %s: starts again in %s (%s)", v.Name(), delay, why)
	})
}

// startOrRetry starts the VM, or schedules another attempt. The caller holds op.
func (pol *policy) startOrRetry(why string) {
	if err := pol.vm.start(); err != nil {
		pol.retry(why, err)
	}
}

// startAgain completes a reboot. It retries for an HA VM, and after a job that was in the way. The caller holds op.
func (pol *policy) startAgain() error {
	v := pol.vm
	err := v.start()
	if err != nil && !v.state().deleted && (v.keeper().wantsRunning() || v.Busy() != nil) {
		pol.retry("to complete its reboot", err)
	}
	return err
}

// retry schedules another attempt after a start has failed. The caller holds op.
func (pol *policy) retry(why string, err error) {
	v := pol.vm
	v.log.Logf(log.LevelError, "%v", err)
	pol.scheduleRestart(why)
	if ha := v.ha.Load(); ha != nil {
		ha.reportStartFailure(err)
	}
}

const (
	untilUnlocked  = "until its pool is unlocked"
	untilReachable = "until its SAN is there"
)

// autostart starts a VM that has not run yet. If its SAN is down, or known to be, it retries.
func (pol *policy) autostart(sanDown bool) error {
	v := pol.vm
	return v.operate(func() error {
		if v.state().starts > 0 {
			return nil
		}
		if sanDown && slices.ContainsFunc(v.Definition().DisksAndMedia(), func(d bundle.Disk) bool { return d.SAN != "" }) {
			pol.scheduleRestart(untilReachable)
			return nil
		}
		return pol.startOrAwaitStorage()
	})
}

// startOrAwaitStorage starts the VM, and retries only if its storage may come later. The caller holds op.
func (pol *policy) startOrAwaitStorage() error {
	err := pol.vm.start()
	if errors.Is(err, clusterpool.ErrLocked) {
		pol.scheduleRestart(untilUnlocked)
	} else if mayComeLater(err) {
		pol.scheduleRestart(untilReachable)
	}
	return err
}

// mayComeLater reports whether a disk has failed to open because its storage is not there at present.
func mayComeLater(err error) bool {
	return errors.Is(err, san.ErrUnavailable) || errors.Is(err, clusterpool.ErrUnavailable)
}

// The backoff of a VM that stops repeatedly.
const (
	firstDelay = time.Second
	lastDelay  = time.Minute
	// stableAfter is the run time after which the backoff is reset.
	stableAfter = time.Minute
)

// backoff doubles the delay before each restart, up to lastDelay.
type backoff struct{ delay time.Duration }

// next returns the delay for a VM that has run for the given time.
func (b *backoff) next(ran time.Duration) time.Duration {
	if b.delay == 0 || ran >= stableAfter {
		b.delay = firstDelay
	} else {
		b.delay = min(2*b.delay, lastDelay)
	}
	return b.delay
}
