package devtest_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/snapshot"
)

// TestGoldenStates restores version 1 of the devices whose packages have no golden state.
func TestGoldenStates(t *testing.T) {
	for _, name := range []string{"acpipm", "debugcon", "debugexit", "i8042", "ioapic", "kvmclock", "lapic", "pic", "pit", "rtc", "uart"} {
		t.Run(name, func(t *testing.T) {
			d := subjects[name]().device
			schema := snapshot.Schema{Name: d.Schema().Name, Version: 1}
			state, err := os.ReadFile("testdata/" + schema.Name + "-1.state")
			require.NoError(t, err)
			require.NoError(t, d.Start())
			require.NoError(t, d.Restore(schema, snapshot.NewDecoder(schema, state)))
			require.Equal(t, string(state), string(devtest.State(t, d)))
		})
	}
}
