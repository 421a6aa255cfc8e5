package hv

import (
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/vcpu"
	"ringo/x86/asm"
)

// startTicking starts a VM with 2 of 4 vCPUs, which halt, and a cap of 4. A run of a timer costs 50 us.
func startTicking(t *testing.T) *testVM {
	v := newTestVM(t, func(c *Config) {
		c.Machine = MachineRingo3
		c.Memory = 64 << 20
		c.VCPUs = 2
		c.VCPUsMax = 4
		c.CapPercent = 2
		c.HyperV = true
	}, func(a *asm.Asm) { a.Hlt() })
	v.VM.host.TimerCost = 50 * time.Microsecond
	time.Sleep(time.Second) // no TSC reads 0
	require.NoError(t, v.Start())
	t.Cleanup(func() { v.close(t) })
	synctest.Wait()
	return v
}

// chargedPercent is what the vCPUs pay for the devices, in percent of a CPU.
func chargedPercent(v *testVM) float64 {
	time.Sleep(100 * time.Millisecond)
	before := v.host.fake.Charged.Load()
	time.Sleep(time.Second)
	return float64(v.host.fake.Charged.Load()-before) / 1e7
}

// fastTimers start a timer at 10 kHz that goes on without the guest.
var fastTimers = map[string]func(*testVM){
	"pit": func(v *testVM) {
		_, pio, _ := v.Buses()
		for _, w := range [][2]byte{{0x43, 0x34}, {0x40, 119}, {0x40, 0}} {
			pio.Write(uint64(w[0]), w[1:])
		}
	},
	"hpet": func(v *testVM) {
		const config, timer, comparator, periodic = 0x10, 0x100, 0x108, 1<<2 | 1<<3 | 1<<6 | layout.HPETGSI<<9
		_, _, mmio := v.Buses()
		for _, w := range [][2]uint64{{timer, periodic}, {comparator, 10_000}, {comparator, 10_000}, {config, 1}} {
			mmio.Write(uint64(layout.HPETBase)+w[0], binary.LittleEndian.AppendUint64(nil, w[1]))
		}
	},
	"hyper-v": func(v *testVM) {
		const config, count, enabledPeriodicDirect = 0x4000_00B0, 0x4000_00B1, 1<<12 | 0x40<<4 | 3
		for cpu := range v.cpus().Count {
			v.HyperV().WriteMSR(cpu, count, 1000)
			v.HyperV().WriteMSR(cpu, config, enabledPeriodicDirect)
		}
	},
}

func TestTimersLeaveAFifthOfTheCapToTheVCPUs(t *testing.T) {
	for name, start := range fastTimers {
		synctest.Test(t, func(t *testing.T) {
			v := startTicking(t)
			start(v)
			require.InEpsilon(t, 3.2, chargedPercent(v), 0.15, name)
			require.NoError(t, v.Pause(t.Context()))
			require.Zero(t, chargedPercent(v), name)
			require.NoError(t, v.Resume())
			require.InEpsilon(t, 3.2, chargedPercent(v), 0.15, "%s after a pause", name)
			require.NoError(t, v.SetCPUs(CPUs{Count: 4, CapRemainder: 2}))
			require.InEpsilon(t, 1.6, chargedPercent(v), 0.15, "%s with more vCPUs and a lower cap", name)
		})
	}
}

func TestAutoConvergeThrottlesTheDevicesToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := startTicking(t)
		fastTimers["hpet"](v)
		d, err := v.StartMigration(nil)
		require.NoError(t, err)
		require.NoError(t, d.Throttle(50))
		require.InEpsilon(t, 1.6, chargedPercent(v), 0.15)
		require.NoError(t, d.Abort())
		require.InEpsilon(t, 3.2, chargedPercent(v), 0.15)
	})
}

// That is how a share arrives if the pause for it fails.
func TestKickedVCPUTakesItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := startTicking(t)
		v.board.setShare(vcpu.Share{CapPercent: 7, VCPUs: 2})
		v.board.kickAll()
		synctest.Wait()
		require.EqualValues(t, 7, v.host.fake.Cap.Load())
	})
}

func TestThrottledShare(t *testing.T) {
	for _, c := range []struct{ cap, vcpus, speed, want uint32 }{
		{0, 1, 50, 50}, {0, 4, 10, 40}, {60, 1, 50, 30}, {150, 1, 50, 50}, {60, 4, 1, 4}, {10, 64, 10, 10},
	} {
		require.Equal(t, c.want, throttled(vcpu.Share{CapPercent: c.cap, VCPUs: c.vcpus}, c.speed).CapPercent, "%+v", c)
	}
}
