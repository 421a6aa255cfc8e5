package hv

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/asm"
)

// newHaltingVM returns a VM with 2 of 6 vCPUs.
func newHaltingVM(t *testing.T, change func(*Config)) *testVM {
	v := newTestVM(t, func(c *Config) {
		c.Machine = MachineRingo3
		c.Memory = 64 << 20
		c.VCPUs = 2
		c.VCPUsMax = 6
		change(c)
	}, func(a *asm.Asm) { a.Hlt() })
	t.Cleanup(func() { v.close(t) })
	return v
}

func migrateTo(t *testing.T, from, to *testVM) {
	d, err := from.StartMigration(nil)
	require.NoError(t, err)
	a, err := to.ReceiveMigration()
	require.NoError(t, err)
	_, err = d.Copy(a)
	require.NoError(t, err)
	send(t, d, a)
	require.NoError(t, a.Activate(true))
}

func TestAPICIDsHaveGapsAfterHotAddAndMigration(t *testing.T) {
	sockets := func(cores x86.CoresPerSocket, vcpus uint32) *testVM {
		return newHaltingVM(t, func(c *Config) { c.Cores, c.VCPUs = cores, vcpus })
	}
	v, w := sockets(3, 2), sockets(3, 6)
	require.NoError(t, v.Start())
	require.NoError(t, v.SetCPUs(CPUs{Count: 6}))
	traits, err := v.Traits()
	require.NoError(t, err)
	require.Empty(t, w.Misses(traits))
	require.NotEmpty(t, sockets(2, 6).Misses(traits))
	migrateTo(t, v, w)
	require.NoError(t, w.Pause(t.Context()))

	require.False(t, w.board.deliver(apic.Message{Mode: apic.DeliveryNMI, Dest: 3}))
	for n, id := range []uint32{0, 1, 2, 4, 5, 6} {
		area := w.board.cpus[n].area
		require.Equal(t, id<<24, *area.APIC.Reg(vcpu.APICID))
		require.Zero(t, area.Request.Load()&vcpu.RequestNMI)
		require.True(t, w.board.deliver(apic.Message{Mode: apic.DeliveryNMI, Dest: id}))
		require.NotZero(t, area.Request.Load()&vcpu.RequestNMI, "vCPU %d", n)
	}
}

func TestEachVCPUGetsItsPin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newHaltingVM(t, func(c *Config) { c.Pins, c.ReservePercent = []int{3, 0}, 70 })
		got := func() []uint32 {
			synctest.Wait()
			f := v.host.fake
			return []uint32{f.Pins[0].Load(), f.Pins[1].Load(), f.Reserve.Load()}
		}
		require.NoError(t, v.Start())
		require.Equal(t, []uint32{4, 1, 70}, got())
		require.NoError(t, v.SetCPUs(CPUs{Count: 2, Pins: []int{1, 1}, ReservePercent: 70}))
		require.Equal(t, []uint32{2, 2, 70}, got())
		require.NoError(t, v.SetCPUs(CPUs{Count: 2}))
		require.Equal(t, []uint32{0, 0, 0}, got())
	})
}

func TestCOM2HasItsOwnConsoleAndMigrates(t *testing.T) {
	const scratch, lineStatus, dataReady = 7, 5, 1
	with := func(c *Config) { c.COM2 = true }
	v, w := newHaltingVM(t, with), newHaltingVM(t, with)
	in := func(v *testVM, register uint64) byte {
		_, pio, _ := v.Buses()
		p := []byte{0}
		pio.Read(layout.COM2Port+register, p)
		return p[0]
	}
	printed := ""
	w.COM2().SetOutput(func(p []byte) { printed += string(p) })
	require.NoError(t, v.Start())
	_, pio, _ := v.Buses()
	pio.Write(layout.COM2Port+scratch, []byte{0x5A})
	migrateTo(t, v, w)

	require.EqualValues(t, 0x5A, in(w, scratch))
	require.Equal(t, 1, w.Console().Input([]byte("1")))
	require.Zero(t, in(w, lineStatus)&dataReady)
	require.Equal(t, 1, w.COM2().Input([]byte("2")))
	require.EqualValues(t, '2', in(w, 0))
	_, pio, _ = w.Buses()
	pio.Write(layout.COM2Port, []byte("x"))
	require.Equal(t, "x", printed)
	require.Empty(t, w.printed())

	without := newHaltingVM(t, func(*Config) {})
	require.NoError(t, without.Start())
	require.EqualValues(t, 0xFF, in(without, scratch))
}
