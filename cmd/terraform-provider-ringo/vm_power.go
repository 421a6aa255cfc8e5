package main

import (
	"errors"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
)

// powerTimeout is how long a start or a power-off may take, with the placement of an HA VM.
const powerTimeout = 2 * time.Minute

// awaitVM reports whether a VM has come to meet a condition in time.
func awaitVM(o *operation, state object, limit time.Duration, condition func(*placedVM) bool) (bool, error) {
	return poll(o.ctx, limit, func() (met bool, err error) {
		err = withVM(o, state, func(v *placedVM) error {
			met = condition(v)
			return nil
		})
		return met, err
	})
}

func act(o *operation, v *placedVM, action string) error {
	_, err := o.on(v.node).VMs().Act(o.ctx, v.Name, client.Any, action)
	return err
}

// startVM starts a VM unless it is on.
func startVM(o *operation, state object) error {
	started := false
	err := withVM(o, state, func(v *placedVM) error {
		if v.on() {
			return nil
		}
		if v.State == v1.StateCrashed {
			if err := act(o, v, v1.ActionStop); err != nil {
				return err
			}
		}
		started = v.Protected
		return act(o, v, v1.ActionStart)
	})
	if err != nil || !started {
		return err
	}
	var reason string
	ok, err := awaitVM(o, state, powerTimeout, func(v *placedVM) bool {
		reason = v.Reason
		return v.State == v1.StateRunning
	})
	if err == nil && !ok {
		o.warn("the cluster has not started it yet: %s", reason)
	}
	return err
}

// stopVM asks the guest to shut down, and powers it off after the provider's shutdown_timeout.
func stopVM(o *operation, state object) error {
	off := func(v *placedVM) bool { return !v.on() && v.State != v1.StateCrashed }
	asked := false
	err := withVM(o, state, func(v *placedVM) error {
		paused := v.State == v1.StatePaused
		if asked = (paused || v.State == v1.StateRunning) && o.shutdownTimeout > 0; !asked {
			return nil
		}
		if paused { // it has unwritten data as a running one has
			if err := act(o, v, v1.ActionResume); err != nil {
				return err
			}
		}
		return act(o, v, v1.ActionShutdown)
	})
	if err != nil {
		return err
	}
	if asked {
		if ok, err := awaitVM(o, state, o.shutdownTimeout, off); err != nil {
			return err
		} else if !ok {
			o.warn("the guest has not shut down within %v, and is powered off", o.shutdownTimeout)
		}
	}
	err = withVM(o, state, func(v *placedVM) error {
		if off(v) && !v.Protected {
			return nil
		}
		return act(o, v, v1.ActionStop)
	})
	if err != nil {
		return err
	}
	ok, err := awaitVM(o, state, powerTimeout, off)
	if err == nil && !ok {
		err = errors.New("it does not stop")
	}
	return err
}
