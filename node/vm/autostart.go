package vm

import (
	"errors"
	"fmt"

	"ringo/api/advice"
	"ringo/api/bundle"
)

// AutostartFailure returns why a VM did not start with the node; nil once it has run, or if
// autostart has been turned off.
func (v *VM) AutostartFailure() error {
	why := v.policy.autostartErr.Load()
	if why == nil || v.state().starts > 0 || !v.Latest().StartsWithNode() {
		return nil
	}
	return fmt.Errorf("did not start with the node: %w", briefly(*why))
}

// StartFailure returns why the last start of a VM that is off has failed, or nil.
func (v *VM) StartFailure() error {
	why := v.policy.startErr.Load()
	switch {
	case IsOn(v.machine().State()):
		return nil
	case why == nil:
		return v.AutostartFailure() // which can fail before it tries
	}
	return briefly(*why)
}

// briefly shortens the error of a start for a list of VMs. It leaves out where in ringo.yaml the cause is.
func briefly(err error) error {
	if taken, ok := errors.AsType[takenError](err); ok {
		return taken
	}
	if p, ok := errors.AsType[*bundle.Problem](err); ok {
		return advice.KeepRemedy(errors.New(p.Msg), err)
	}
	return err
}
