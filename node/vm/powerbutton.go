package vm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/hv"
	"ringo/node/log"
)

// pressEvery is the time between two presses of the power button. A guest loses presses while it
// boots: its kernel drops early ones, and then no program may listen yet.
const pressEvery = 5 * time.Second

// Shutdown asks the guest's agent, or else presses the ACPI power button. It presses that again for
// the VM's shutdown-timeout until the guest has powered off.
// The VM then stays stopped whatever its on-poweroff policy says.
func (v *VM) Shutdown() error {
	return v.request("shutdown", func() error {
		if v.fire(restartCanceled) {
			return nil
		}
		return v.button.press(v.Definition().TimeToShutDown())
	})
}

// ShutdownOptions configures BeginShutdown.
type ShutdownOptions struct {
	Timeout time.Duration // 0: the VM's shutdown-timeout
	Force   bool          // power the VM off after the timeout
	Reboot  bool          // start it again, with its pending changes. An HA VM stays on this node
}

// GuestShutdown is a request to shut down whose outcome is awaited.
type GuestShutdown struct {
	ShutdownOptions
	vm  *VM
	run uint64

	// The holder of VM.op sets these, and then closes done.
	done   chan struct{}
	reason hv.Reason
	err    error
}

// BeginShutdown asks the guest to shut down, for a caller that waits for the result. It resumes a paused VM. A VM that
// is off is no error, unless it is to reboot.
func (v *VM) BeginShutdown(o ShutdownOptions) (*GuestShutdown, error) {
	o.Timeout = cmp.Or(o.Timeout, v.Definition().TimeToShutDown())
	s := &GuestShutdown{ShutdownOptions: o, vm: v, done: make(chan struct{})}
	return s, v.request("shutdown", func() error {
		l, m := v.state(), v.machine()
		switch {
		case !IsOn(m.State()) && o.Reboot:
			return errcode.Conflict.New("the VM "+v.Name()+" is off", "start it")
		case !IsOn(m.State()):
			v.fire(shutdownAsked) // its end may not be handled yet
			v.fire(restartCanceled)
			s.finish(m.Reason(), nil)
			return nil
		case l.job != noJob && (o.Reboot || m.State() == hv.StatePaused):
			return errBusy(v, l.job)
		}
		if o.Reboot {
			if err := v.checkRoomForReboot(); err != nil {
				return err
			}
		}
		if m.State() == hv.StatePaused {
			if err := m.Resume(); err != nil {
				return err
			}
		}
		if err := v.button.press(o.Timeout); err != nil {
			return err
		}
		s.run = l.starts
		if o.Reboot {
			v.button.reboot = s
		}
		v.button.awaited = append(v.button.awaited, s)
		return nil
	})
}

// AwaitReboot waits for the outcome of a reboot that is in progress. A guest that migrated meanwhile would stay off.
func (v *VM) AwaitReboot(ctx context.Context) error {
	v.op.Lock()
	s := v.button.reboot
	v.op.Unlock()
	if s == nil {
		return nil
	}
	return await(ctx, s.done)
}

func (s *GuestShutdown) finish(r hv.Reason, err error) {
	s.reason, s.err = r, err
	close(s.done)
}

// Wait returns why the VM has stopped, once it is off or, after a reboot, on again. A guest cannot
// be told to stay on, so after an error it may still shut down; it is not started again then.
func (s *GuestShutdown) Wait(ctx context.Context) (hv.Reason, error) {
	v := s.vm
	timeout := time.NewTimer(s.Timeout)
	defer timeout.Stop()
	select {
	case <-s.done:
	case <-ctx.Done():
		_ = v.operate(func() error { return s.giveUp(ctx.Err()) })
	case <-timeout.C:
		_ = v.turnOff(s.expire)
	}
	select {
	case <-s.done:
		return s.reason, s.err
	default: // an operation has panicked
		return hv.Reason{}, fmt.Errorf("VM %s: %w", v.Name(), hv.ErrState)
	}
}

// expire ends the wait after its timeout. The caller holds op, and handles the end of the run.
func (s *GuestShutdown) expire() error {
	v := s.vm
	switch {
	case !v.button.awaits(s) || !IsOn(v.machine().State()):
		return nil
	case !s.Force:
		return s.giveUp(errcode.Timeout.New(fmt.Sprintf("the guest of %s has not shut down in %s, and is still on", v.Name(), s.Timeout),
			"look at its screen, give it a longer timeout, or force it; if it shuts down later, it stays off"))
	}
	v.log.Logf(log.LevelWarn, "VM %s: is turned off, since it did not shut down in %s", v.Name(), s.Timeout)
	if err := v.machine().Stop(); err != nil && IsOn(v.machine().State()) {
		return s.giveUp(err)
	}
	return nil
}

// giveUp ends the wait with an error, unless the VM is off. The caller holds op.
func (s *GuestShutdown) giveUp(why error) error {
	if b := &s.vm.button; b.awaits(s) && IsOn(s.vm.machine().State()) {
		b.awaited = slices.DeleteFunc(b.awaited, func(o *GuestShutdown) bool { return o == s })
		s.finish(hv.Reason{}, why)
	}
	return nil
}

// powerButton repeats a shutdown request, and reports its outcome. VM.op guards it.
type powerButton struct {
	vm      *VM
	timer   *time.Timer // of the next press, or nil
	awaited []*GuestShutdown
	reboot  *GuestShutdown // the latest request if that is a reboot, else nil
}

func (b *powerButton) awaits(s *GuestShutdown) bool { return slices.Contains(b.awaited, s) }

// press asks the guest to shut down, and repeats the request for the time during. The caller holds op.
func (b *powerButton) press(during time.Duration) error {
	v := b.vm
	if !v.agent.shutDown(false) {
		if err := v.machine().PowerButton(); err != nil {
			return err
		}
	}
	b.reboot = nil
	v.fire(shutdownAsked)
	b.pressLater(v.state().starts, time.Now().Add(during))
	return nil
}

// pressLater schedules the next press of the power button for one run of the VM, since a reset may
// interrupt its shutdown. The caller holds op.
func (b *powerButton) pressLater(run uint64, end time.Time) {
	v := b.vm
	if b.timer != nil {
		b.timer.Stop()
	}
	if time.Until(end) <= pressEvery {
		return
	}
	press := func() error {
		l, s := v.state(), v.machine().State()
		if l.starts != run || l.phase != shuttingDown || !IsOn(s) {
			return nil
		}
		b.pressLater(run, end)
		if s == hv.StatePaused || v.agent.shutDown(true) { // it may have started only now
			return nil
		}
		return v.machine().PowerButton()
	}
	b.timer = time.AfterFunc(pressEvery, func() { _ = v.operate(press) })
}

// settle completes the shutdown requests whose outcome is known, and restarts the VM for a reboot. It runs after each
// operation, before the cluster can learn that the VM is off. The caller holds op.
func (b *powerButton) settle() error {
	v := b.vm
	l, m := v.state(), v.machine()
	if len(b.awaited) == 0 || l.phase == shuttingDown && l.starts == b.awaited[0].run {
		return nil
	}
	all, reboot, r := b.awaited, b.reboot, m.Reason()
	b.awaited, b.reboot = nil, nil
	var failure error
	switch {
	case l.phase == running || l.phase == shuttingDown:
		failure = errors.New("it was reset or started meanwhile")
	case r.Cause == hv.CauseMoved:
		failure = errors.New("it has migrated meanwhile")
	case r.Cause.Crash():
		failure = fmt.Errorf("it has crashed: %s", r)
	case l.deleted && r.Cause != hv.CausePowerOff:
		failure = errors.New("the cluster has stopped it, or taken it from this node")
	}
	for _, s := range all {
		switch {
		case failure != nil:
			s.finish(r, errcode.Conflict.Errorf("the shutdown of VM %s was interrupted: %v", v.Name(), failure))
		case s == reboot:
			s.finish(r, v.policy.startAgain())
		case s.Reboot:
			s.finish(r, errcode.Conflict.Errorf("the reboot of VM %s was superseded by a later stop, shutdown or reboot", v.Name()))
		default:
			s.finish(r, nil)
		}
	}
	return nil
}
