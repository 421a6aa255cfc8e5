package hv

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/devices/watchdog"
	"ringo/machine"
	"ringo/x86/asm"
)

// hangsOnce starts the watchdog and hangs. After a reset by the watchdog it exits with code 1.
func hangsOnce(a *asm.Asm) {
	a.Mov(asm.DX, asm.Imm(layout.WatchdogPort+watchdog.RegStatus))
	a.In(asm.EAX, asm.DX)
	a.Cmp(asm.EAX, asm.Imm(1))
	a.Jcc(asm.E, "expired")
	a.Mov(asm.DX, asm.Imm(layout.WatchdogPort+watchdog.RegControl))
	a.Mov(asm.EAX, asm.Imm(1))
	a.Out(asm.DX, asm.EAX)
	a.Label("hang")
	a.Hlt()
	a.Jmp("hang")
	a.Label("expired")
	exit(a, 1)
}

func TestWatchdogActions(t *testing.T) {
	for action, want := range map[machine.WatchdogAction]Cause{
		machine.WatchdogReset: CauseDebugExit, machine.WatchdogPowerOff: CausePowerOff, "log": CauseNone, machine.NoWatchdog: CauseNone,
	} {
		synctest.Test(t, func(t *testing.T) {
			v := newTestVM(t, func(c *Config) { c.Machine, c.Watchdog = MachineRingo3, action }, hangsOnce)
			defer v.close(t)
			require.NoError(t, v.Start())
			time.Sleep(50 * time.Second)
			require.NoError(t, v.Pause(t.Context()))
			time.Sleep(time.Hour)
			require.NoError(t, v.Resume())
			time.Sleep(5 * time.Second)
			require.Equal(t, StateRunning, v.State(), "a pause does not count")
			time.Sleep(10 * time.Second)
			require.Equal(t, want, v.Reason().Cause, action)
			require.Equal(t, action != machine.NoWatchdog, v.host.logged("its watchdog has expired"))
		})
	}
}
