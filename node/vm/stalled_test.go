package vm

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/hv"
)

// stalledMachine has a reset whose loader waits for a swap that does not answer.
type stalledMachine struct {
	*fakeMachine
	aborted chan struct{}
}

func (m stalledMachine) Reset() error {
	<-m.aborted
	m.state = hv.StateCrashed
	return hv.ErrTimeout
}

// PowerButton waits behind a reset that the guest has asked for.
func (m stalledMachine) PowerButton() error { return m.Reset() }

func (m stalledMachine) AbortMemoryWaits() (end func()) {
	close(m.aborted)
	return func() {}
}

func TestAResetThatWaitsForMemoryHoldsNoPowerOff(t *testing.T) {
	shutDown := func(v *VM) error { return v.manager.ShutDown(context.Background()) }
	for name, c := range map[string]struct{ stall, off func(*VM) error }{
		"stop":                  {(*VM).Reset, (*VM).Stop},
		"node":                  {(*VM).Reset, shutDown},
		"node, reset by itself": {func(*VM) error { return nil }, shutDown},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v, m := newFake(t, bundle.CrashKeep)
				v.manager.env.EndLife = func() {}
				v.instances.current.Load().machine = stalledMachine{m, make(chan struct{})}
				require.NoError(t, v.Start())
				go c.stall(v)
				synctest.Wait()
				require.NoError(t, c.off(v))
				require.Equal(t, hv.StateStopped, m.state)
			})
		})
	}
}
