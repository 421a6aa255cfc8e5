package vm

import (
	"errors"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node/log"
	"ringo/node/storage/san"
	"ringo/storage/clusterpool"
)

// onStop is called by hv when the VM has stopped by itself, or was paused at the end of its lease.
func (v *VM) onStop(r hv.Reason) {
	_ = v.operate(func() error {
		if r.Cause == hv.CauseDeadline {
			v.log.Logf(log.LevelWarn, "VM %s: paused: %s", v.Name(), r)
		}
		return nil
	})
}

func countEnd(l *lifecycle) { l.ends++ }

// handleEnd applies the on-poweroff or on-crash policy, once for each run. The caller holds op.
func (v *VM) handleEnd() error {
	s, asked := v.machine().State(), v.state().phase == shuttingDown
	if IsOn(s) || !v.fire(ended) {
		return nil
	}
	defer v.update(countEnd)
	if s == hv.StateCrashed {
		v.handleCrash(v.machine().Reason())
		return nil
	}
	v.releaseIfOff()
	if v.Definition().OnPoweroff == bundle.PoweroffRestart && !asked {
		v.scheduleRestart("on-poweroff: restart")
	}
	return nil
}

// handleCrash is for a VM whose state hv has kept for inspection.
func (v *VM) handleCrash(r hv.Reason) {
	d, report := v.Definition(), ""
	if r.Report != nil {
		report = "\n" + r.Report.String()
	}
	v.log.Logf(log.LevelError, "VM %s: crashed: %s%s", d.Name, r, report)
	if r.Cause == hv.CauseSourceLost && v.IsHA() { // a node has failed, not the guest
		_ = v.machine().Stop()
		v.releaseIfOff()
		v.scheduleRestart("the cluster wants it to run here")
		return
	}
	if d.OnCrash == bundle.CrashKeep {
		v.log.Logf(log.LevelInfo, "VM %s: kept for inspection (on-crash: keep)", d.Name)
		return
	}
	_ = v.machine().Stop() // it is off in any case, and hv has logged the rest
	v.releaseIfOff()
	if d.OnCrash == bundle.CrashRestart {
		v.scheduleRestart("on-crash: restart")
	}
}

// scheduleRestart starts the VM after a backoff, and again until that succeeds. The caller
// holds op.
func (v *VM) scheduleRestart(why string) {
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
		v.startOrRetry(why)
		return nil
	}
	v.update(func(l *lifecycle) {
		if !l.fire(restartScheduled) {
			return
		}
		delay := v.backoff.next(time.Since(l.startedAt))
		r.at, r.timer = time.Now().Add(delay), time.AfterFunc(delay, func() { _ = v.operate(due) })
		l.restart = r
		v.log.Logf(log.LevelInfo, "VM %s: starts again in %s (%s)", v.Name(), delay, why)
	})
}

// startOrRetry starts the VM, or schedules another attempt. The caller holds op.
func (v *VM) startOrRetry(why string) {
	err := v.start()
	if err == nil {
		return
	}
	v.log.Logf(log.LevelError, "%v", err)
	v.scheduleRestart(why)
	if v.ha != nil {
		v.ha.reportStartFailure(err)
	}
}

// autostart starts a VM that has not run yet. If its SAN is down, or known to be, it retries.
func (v *VM) autostart(sanDown bool) error {
	const why = "until its SAN is there"
	return v.operate(func() error {
		if v.state().starts > 0 {
			return nil
		}
		if sanDown && slices.ContainsFunc(v.Definition().DisksAndMedia(), func(d bundle.Disk) bool { return d.SAN != "" }) {
			v.scheduleRestart(why)
			return nil
		}
		err := v.start()
		if errors.Is(err, san.ErrUnavailable) || errors.Is(err, clusterpool.ErrUnavailable) {
			v.scheduleRestart(why)
		}
		return err
	})
}

// The backoff of a VM that stops again and again.
const (
	firstDelay = time.Second
	lastDelay  = time.Minute
	// stableAfter is how long a VM must have run for the backoff to begin anew.
	stableAfter = time.Minute
)

// backoff doubles the delay before each restart, up to lastDelay.
type backoff struct{ delay time.Duration }

// next is the delay for a VM that has run for so long.
func (b *backoff) next(ran time.Duration) time.Duration {
	if b.delay == 0 || ran >= stableAfter {
		b.delay = firstDelay
	} else {
		b.delay = min(2*b.delay, lastDelay)
	}
	return b.delay
}
