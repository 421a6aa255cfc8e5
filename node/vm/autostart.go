package vm

import (
	"errors"
	"fmt"

	"ringo/api/bundle"
)

// AutostartFailure returns why a VM did not start with the node; nil once it has run, or if
// autostart has been turned off.
func (v *VM) AutostartFailure() error {
	why := v.policy.autostartErr.Load()
	if why == nil || v.state().starts > 0 || !v.Latest().Autostart {
		return nil
	}
	if p, ok := errors.AsType[*bundle.Problem](*why); ok {
		return fmt.Errorf("did not start with the node: %s", p.Msg)
	}
	return fmt.Errorf("did not start with the node: %w", *why)
}
