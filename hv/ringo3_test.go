package hv

import (
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/firmware"
	"ringo/boot/layout"
	"ringo/machine"
	"ringo/machine/nvram"
	"ringo/memory"
	"ringo/x86/asm"
)

// firmwareVM has the firmware of firmwaretest. The test acts as the rest of its guest.
type firmwareVM struct {
	*testVM
	changes atomic.Int32
}

func newFirmwareVM(t *testing.T, f machine.Firmware) *firmwareVM {
	v := &firmwareVM{}
	v.testVM = newTestVM(t, func(c *Config) {
		c.Machine = MachineRingo3
		c.Kernel = nil
		c.Firmware = f
		c.OnNVRAM = func() { v.changes.Add(1) }
		c.LocalClock, c.ClockOffset = true, 2*time.Hour
	}, idle)
	return v
}

// boot runs an operation after which the firmware starts.
func (v *firmwareVM) boot(t *testing.T, op func() error) {
	want := v.printed() + "F"
	require.NoError(t, op())
	require.Eventually(t, func() bool { return v.printed() == want }, time.Minute, time.Millisecond)
}

func (v *firmwareVM) read(t *testing.T, at memory.GPA, n int) string {
	space, _, _ := v.Buses()
	p := make([]byte, n)
	require.NoError(t, space.ReadAt(p, at))
	return string(p)
}

func (v *firmwareVM) program(value byte) {
	_, _, mmio := v.Buses()
	mmio.Write(uint64(layout.FlashBase), []byte{0x10})
	mmio.Write(uint64(layout.FlashBase), []byte{value})
}

func (v *firmwareVM) record(t *testing.T) nvram.Record {
	stored, err := v.NVRAM().Get()
	require.NoError(t, err)
	r, err := nvram.Decode(stored)
	require.NoError(t, err)
	return r
}

func TestBIOSIsCopiedAtEachReset(t *testing.T) {
	v := newFirmwareVM(t, machine.Firmware{Kind: machine.BIOS})
	v.boot(t, v.Start)
	space, _, _ := v.Buses()
	require.NoError(t, space.WriteAt([]byte("used"), 0xC_0000))
	v.boot(t, v.Reset)
	require.Equal(t, firmware.BIOS, v.read(t, 0xC_0000, len(firmware.BIOS)))
	require.LessOrEqual(t, space.Used(), v.cfg.Memory+v.cfg.DeviceMemory())
	v.close(t)
}

func TestNVRAMOutlastsThePower(t *testing.T) {
	v := newFirmwareVM(t, machine.Firmware{Kind: machine.UEFI})
	v.boot(t, v.Start)
	generation, before := v.read(t, layout.GenerationIDBase, 16), v.changes.Load()
	require.NotZero(t, before, "it has a generation ID to store")
	require.False(t, v.record(t).ClockSet)
	v.program('X')
	require.Greater(t, v.changes.Load(), before)
	_, pio, _ := v.Buses()
	pio.Write(layout.RTCPort, []byte{9, 0x99}) // the year
	v.boot(t, v.Reset)
	require.NoError(t, v.Stop())
	offset := v.record(t).ClockOffset
	require.Greater(t, offset, 365*24*time.Hour)

	v.boot(t, v.Start)
	require.Equal(t, "XVMF_VARS_4M.fd", v.read(t, layout.FlashBase, 15))
	require.Equal(t, generation, v.read(t, layout.GenerationIDBase, 16))
	require.Equal(t, offset, v.record(t).ClockOffset)

	stored, err := v.NVRAM().Get()
	require.NoError(t, err)
	secure := newFirmwareVM(t, machine.Firmware{Kind: machine.UEFI, SecureBoot: true})
	secure.NVRAM().Set(stored[:len(stored)/2])
	require.ErrorContains(t, secure.Start(), "NVRAM")
	secure.NVRAM().Set(stored)
	secure.boot(t, secure.Start)
	require.Equal(t, firmware.SecureBootVariables, secure.read(t, layout.FlashBase, 18))
	require.True(t, secure.host.logged("secure-boot was changed"))
	v.close(t)
	secure.close(t)
}

func TestFirmwareMigrates(t *testing.T) {
	for _, revert := range []bool{false, true} {
		v, w := newFirmwareVM(t, machine.Firmware{Kind: machine.UEFI}), newFirmwareVM(t, machine.Firmware{Kind: machine.UEFI})
		w.host.Firmware = func(string) (io.Reader, error) { return nil, firmware.ErrMissing }
		v.boot(t, v.Start)
		d, err := v.StartMigration(nil)
		require.NoError(t, err)
		a, err := w.ReceiveMigration()
		require.NoError(t, err)
		_, err = d.Copy(a)
		require.NoError(t, err)
		v.program('X') // after its page was copied
		send(t, d, a)
		if revert {
			require.NoError(t, a.NewGeneration())
		}
		require.NoError(t, a.Activate(true))
		require.NotZero(t, w.changes.Load())
		from, to := v.record(t), w.record(t)
		require.Equal(t, revert, from.Generation != to.Generation)
		require.Equal(t, string(to.Generation[:]), w.read(t, layout.GenerationIDBase, 16))
		require.Equal(t, from.Variables, to.Variables)
		w.boot(t, w.Reset) // with the firmware that it has brought along
		require.Equal(t, "XVMF", w.read(t, layout.FlashBase, 4))
		v.close(t)
		w.close(t)
	}
}

func TestTripleFaultResetsAQ35(t *testing.T) {
	v := newTestVM(t, func(c *Config) { c.Machine = MachineRingo3 }, func(a *asm.Asm) {
		a.Cmp(asm.Abs(0x20_0000).Dword(), asm.Imm(7))
		a.Jcc(asm.E, "again")
		a.Mov(asm.Abs(0x20_0000).Dword(), asm.Imm(7))
		a.Lidt(asm.At("none"))
		a.Ud2()
		a.Label("none")
		a.Data32(0, 0)
		a.Label("again")
		exit(a, 1)
	})
	require.NoError(t, v.Start())
	require.Equal(t, Reason{Cause: CauseDebugExit, Code: 1}, v.wait(t))
	require.True(t, v.host.logged("triple fault on vCPU 0"))
	v.close(t)
}
