package fwcfg_test

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/devices/fwcfg"
)

var be = binary.BigEndian

type firmware struct {
	*fwcfg.Device
	memory *devtest.Memory
	late   int
}

func newFirmware() *firmware {
	f := &firmware{memory: devtest.NewMemory(1 << 20)}
	f.Device = fwcfg.New(fwcfg.Config{Memory: f.memory, VCPUs: 3, LateNames: []string{"etc/tables"}, Late: func() fwcfg.Files {
		f.late++
		return fwcfg.Files{"etc/tables": []byte("final")}
	}})
	f.Load(fwcfg.Files{"etc/tables": []byte("the first"), "bootorder": []byte("disk")})
	return f
}

func (f *firmware) next(n int) string {
	p := make([]byte, n)
	for i := range p {
		f.Read(1, p[i:i+1])
	}
	return string(p)
}

func (f *firmware) item(key uint16, n int) string {
	f.Write(0, binary.LittleEndian.AppendUint16(nil, key))
	return f.next(n)
}

// dma returns the control field after a transfer.
func (f *firmware) dma(control, n uint32, to uint64) uint32 {
	d := be.AppendUint64(be.AppendUint32(be.AppendUint32(nil, control), n), to)
	_ = f.memory.WriteAt(d, 0x100)
	f.Write(4, []byte{0, 0, 0, 0})
	f.Write(8, []byte{0, 0, 1, 0})
	_ = f.memory.ReadAt(d, 0x100)
	return be.Uint32(d)
}

func TestItems(t *testing.T) {
	f := newFirmware()
	require.Equal(t, "QEMU\x00", f.item(0, 5))
	require.Equal(t, "\x03\x00\x00\x00", f.item(1, 4))
	require.Equal(t, "\x03\x00", f.item(5, 2))
	require.Equal(t, "\x00\x00", f.item(0x8003, 2))
	directory := f.item(0x19, 4+2*64)
	require.Equal(t, "\x00\x00\x00\x02\x00\x00\x00\x04\x00\x20\x00\x00bootorder\x00", directory[:22])
	require.Equal(t, "\x00\x00\x00\x09\x00\x21", directory[68:74])
	require.Equal(t, "disk", f.item(0x20, 4))
	require.Zero(t, f.late)
	for range 2 {
		require.Equal(t, "final\x00\x00\x00\x00", f.item(0x21, 9))
	}
	require.Equal(t, 1, f.late)
}

func TestDMA(t *testing.T) {
	const read, skip, choose, write, failed = 2, 4, 8, 16, 1
	f := newFirmware()
	got := []byte("######")
	require.NoError(t, f.memory.WriteAt(got, 0x1000))
	require.Zero(t, f.dma(0x20<<16|choose|skip, 1, 0))
	require.Zero(t, f.dma(read, 5, 0x1000))
	require.NoError(t, f.memory.ReadAt(got, 0x1000))
	require.Equal(t, "isk\x00\x00#", string(got))
	require.EqualValues(t, failed, f.dma(0x20<<16|choose|write, 1, 0x1000))
	require.EqualValues(t, failed, f.dma(read, 4, 1<<40))
	require.EqualValues(t, failed, f.dma(read, 1<<32-1, 0))
}

func TestMigratesInTheMiddleOfAFile(t *testing.T) {
	f, other := newFirmware(), newFirmware()
	other.Load(nil)
	f.item(0x21, 2)
	devtest.RoundTrip(t, f, other)
	devtest.Golden(t, "testdata/fw-cfg.state", f, other)
	require.Equal(t, "nal", other.next(3))
	require.Equal(t, "final", other.item(0x21, 5))
	require.Zero(t, other.late)
}

func FuzzAccess(f *testing.F) {
	f.Add([]byte{0x81, 0, 0, 0x19, 0, 0x03, 1, 0, 0x82, 8, 0, 0, 0, 0, 0, 0x03, 4, 0, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		f := newFirmware()
		_ = f.memory.WriteAt(data, 0)
		devtest.Hammer(data, []devtest.Region{{Handler: f, Size: 12}}, func(uint8) {})
		require.Equal(t, "disk", f.item(0x20, 4))
	})
}
