package hv

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/machine"
)

func TestVariableWriteWaitsForItsStore(t *testing.T) {
	began, stored := make(chan struct{}), make(chan error)
	v := &firmwareVM{}
	v.testVM = newTestVM(t, func(c *Config) {
		c.Machine = MachineRingo3
		c.Kernel = nil
		c.Firmware = machine.Firmware{Kind: machine.UEFI}
		c.DurableVariables = func() bool { return true }
		c.SyncNVRAM = func() error {
			close(began)
			return <-stored
		}
	}, idle)
	v.boot(t, v.Start)
	_, _, mmio := v.Buses()
	for _, state := range []byte{0x7F, 0x3F} { // only the second makes the variable valid
		v.program(state)
		mmio.Write(uint64(layout.FlashBase), []byte{0xFF})
	}
	<-began
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.Error(t, v.NVRAM().AwaitCommit(ended))
	require.NoError(t, v.Pause(t.Context()), "vCPUs that wait can be paused")
	require.NoError(t, v.Resume())
	stored <- nil
	require.NoError(t, v.NVRAM().AwaitCommit(t.Context()))
	v.close(t)
}

// One REP STOSB makes many writes before its vCPU waits.
func TestVariableWritesShareAWaitingStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stores atomic.Int32
		v := &firmwareVM{}
		v.testVM = newTestVM(t, func(c *Config) {
			c.Machine = MachineRingo3
			c.Kernel = nil
			c.Firmware = machine.Firmware{Kind: machine.UEFI}
			c.DurableVariables = func() bool { return true }
			c.SyncNVRAM = func() error {
				stores.Add(1)
				return nil
			}
		}, idle)
		v.boot(t, v.Start)
		_, _, mmio := v.Buses()
		began := time.Now()
		for range 1024 {
			mmio.Write(uint64(layout.FlashBase), []byte{0xFF})
		}
		require.NoError(t, v.NVRAM().AwaitCommit(t.Context()))
		require.LessOrEqual(t, time.Since(began), variablePeriod)
		time.Sleep(5 * time.Minute)
		require.LessOrEqual(t, int(stores.Load()), variableBurst+2)
		v.close(t)
	})
}
