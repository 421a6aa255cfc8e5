package nvme_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/diskio/diskiotest"
	"ringo/devices/nvme/nvmetest"
)

const (
	deleteSQ, getLogPage, deleteCQ, setFeatures, getFeatures, eventRequest = 0x00, 0x02, 0x04, 0x09, 0x0A, 0x0C
)

func TestEnable(t *testing.T) {
	r := newRig(t, mib, 512)
	require.EqualValues(t, 0x010802, r.Load(r.Config+8, 4)>>8)
	require.EqualValues(t, 1<<37|1023, r.Load(r.BAR(0)+nvmetest.CAP, 8)&(0xF<<48|0x1F<<33|0xFFFF), "pages of 4 KiB, NVM, stride 4, 1,024 entries")
	require.EqualValues(t, nvmetest.RDY, r.Reg(nvmetest.CSTS))
	r.SetReg(nvmetest.CC, 0)
	require.Zero(t, r.Reg(nvmetest.CSTS))
	require.EqualValues(t, r.Admin().Completions(), r.Reg(nvmetest.ACQ))
	r.SetReg(nvmetest.CC, nvmetest.Enabled|1<<7) // pages of 8 KiB
	require.EqualValues(t, nvmetest.CFS, r.Reg(nvmetest.CSTS))
	r.Enable()
	r.admin(0x101, deleteSQ, dwords{1})
}

func TestIdentify(t *testing.T) {
	r := newRig(t, 3<<40, 512)
	c := r.identify(1, 0)
	require.Equal(t, "S123                ", string(c[4:24]))
	require.Equal(t, []byte{8, 0x66, 0x44, 1, 0x0C, 1}, []byte{c[77], c[512], c[513], c[516], c[520], c[525] & 1}, "MDTS, SQES, CQES, NN, ONCS, VWC")
	n := r.identify(0, 1)
	require.EqualValues(t, 3<<40/512, le.Uint64(n))
	require.Equal(t, []byte{9, 7, 0, 1, 2}, []byte{n[130], n[64], n[99], n[104], n[119]}, "LBADS, NPWG, NSATTR, NGUID")
	require.Equal(t, []byte{1, 0, 0, 0, 0}, r.identify(2, 0)[:5])
	require.Zero(t, r.identify(2, 1)[0])
	require.Equal(t, []byte{2, 16, 0, 0, 1}, r.identify(3, 1)[:5])
	r.admin(0x00B, 0x06, dwords{0})
	r.admin(0x002, 0x06, dwords{0x10})
	r.admin(0x001, 0x80, dwords{})

	r = newRig(t, mib, 4096)
	r.disk.Properties.ReadOnly = true
	n = r.identify(0, 1)
	require.Equal(t, []byte{12, 1, 0}, []byte{n[130], n[99], r.identify(1, 0)[520]})
}

func TestQueueManagement(t *testing.T) {
	r := newRig(t, mib, 512)
	require.EqualValues(t, 0x2_0002, r.admin(0, setFeatures, dwords{7, 0x3F_003F}))
	const createSQ, createCQ = 0x01, 0x05
	r.admin(0x101, createCQ, dwords{1 << 16, 1})
	r.admin(0x101, createCQ, dwords{1<<16 | 1, 1})
	r.admin(0x101, createCQ, dwords{1<<16 | 4, 1})
	r.admin(0x102, createCQ, dwords{2, 1})
	r.admin(0x102, createCQ, dwords{1024<<16 | 2, 1})
	r.admin(0x108, createCQ, dwords{1<<16 | 2, 4<<16 | 3})
	r.admin(0x002, createCQ, dwords{1<<16 | 2, 0})
	r.admin(0x100, createSQ, dwords{1<<16 | 2, 2<<16 | 1})
	r.admin(0x100, createSQ, dwords{1<<16 | 2, 1})
	r.admin(0x10C, deleteCQ, dwords{1})

	r.disk.Stall, r.disk.Deaf = true, true
	r.Submit(nvmetest.IO(nvmetest.Read, 1, 0, 1, onePage))
	r.Admin().Submit(command{Opcode: deleteSQ, Dwords: dwords{1}})
	r.guest.Clock.Advance(time.Second)
	require.Empty(t, r.Admin().Reap(), "the disk may still write to the buffer")
	r.disk.Release()
	r.guest.Clock.Advance(time.Second)
	require.Zero(t, r.Admin().Reap()[0].Status)
	require.Empty(t, r.Reap())
	r.admin(0, deleteCQ, dwords{1})
	require.True(t, r.Create())
}

func TestShutdownFlushes(t *testing.T) {
	r := newRig(t, mib, 512)
	r.disk.Stall = true
	r.SetReg(nvmetest.CC, nvmetest.Enabled|nvmetest.Shutdown)
	require.EqualValues(t, 1, r.Reg(nvmetest.CSTS)>>2)
	r.disk.Release()
	require.EqualValues(t, 2, r.Reg(nvmetest.CSTS)>>2)
	require.Equal(t, []string{"flush"}, r.disk.Done())
	require.Empty(t, r.Admin().Reap())
}

func TestResizeIsReported(t *testing.T) {
	r := newRig(t, mib, 512)
	r.admin(0, setFeatures, dwords{0x0B, 1 << 8})
	for id := range uint16(4) {
		r.Admin().Submit(command{Opcode: eventRequest, ID: id})
	}
	r.admin(0x105, eventRequest, dwords{})
	reported := func() {
		t.Helper()
		r.guest.Settle()
		done := r.Admin().Reap()
		require.Len(t, done, 1)
		require.EqualValues(t, 0x04_00_02, done[0].Value)
		r.admin(0, getLogPage, dwords{1023<<16 | 4})
		require.EqualValues(t, 1, le.Uint64(r.Get(dataAt, 8)))
	}
	r.disk.Resize(2 * mib)
	reported()
	r = r.migrate(diskiotest.NewDisk(3*mib, 512))
	reported()
	require.EqualValues(t, 3*mib/512, le.Uint64(r.identify(0, 1)))
}

func TestHealthLog(t *testing.T) {
	r := newRig(t, mib, 4096)
	r.io(0, nvmetest.IO(nvmetest.Read, 0, 0, 1, onePage))
	r.io(0, nvmetest.IO(nvmetest.Read, 0, 0, 1, onePage))
	r.io(0x080, nvmetest.IO(nvmetest.Write, 0, 256, 1, onePage))
	r.admin(0, getLogPage, dwords{127<<16 | 2})
	log := r.Get(dataAt, 512)
	require.Equal(t, []byte{1, 0, 2, 0}, []byte{log[32], log[48], log[64], log[80]})
	r.admin(0x109, getLogPage, dwords{0x7F})
}
