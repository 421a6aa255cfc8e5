package nvme_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/diskio/diskiotest"
	"ringo/devices/nvme/nvmetest"
	"ringo/memory"
	"ringo/storage/block"
)

func TestWhatReachesTheDisk(t *testing.T) {
	const fua, deallocate = 1 << 30, 1 << 25
	r := newRig(t, 1<<50, 4096)
	send := func(opcode byte, flags uint32, want ...string) {
		t.Helper()
		c := nvmetest.IO(opcode, 0, 1<<32, 1, onePage)
		c.Dwords[2] |= flags
		r.io(0, c)
		require.Equal(t, want, r.disk.Done())
	}
	send(nvmetest.Read, 0, "read 17592186044416+4096")
	send(nvmetest.Write, 0, "write 17592186044416+4096")
	send(nvmetest.Write, fua, "write 17592186044416+4096 FUA")
	send(nvmetest.WriteZeroes, 1, "write zeroes 17592186044416+8192")
	send(nvmetest.WriteZeroes, fua|deallocate, "write zeroes 17592186044416+4096 FUA unmap")
	send(nvmetest.Flush, 0, "flush")
	r.admin(0, setFeatures, dwords{6, 0})
	require.Equal(t, []string{"flush"}, r.disk.Done(), "the write cache is turned off")
	r = r.migrate(r.disk)
	require.Zero(t, r.admin(0, getFeatures, dwords{6}))
	send(nvmetest.Write, 0, "write 17592186044416+4096 FUA")
}

func TestPRPs(t *testing.T) {
	r := newRig(t, 1<<30, 512)
	seed := byte(0)
	for _, size := range []int{512, page, 2 * page, 2*page + 512, 4 * page, mib} {
		for _, offset := range []int{0, 4, page - 512} {
			for _, list := range []memory.GPA{listAt, listAt + page - 8, listAt + page - 24} {
				var pages []memory.GPA
				for i := range (offset + size + page - 1) / page {
					pages = append(pages, dataAt+memory.GPA(i^2)*page) // in runs of two
				}
				pages[0] += memory.GPA(offset)
				each := func(data []byte, f func(at memory.GPA, part []byte)) {
					for _, at := range pages {
						n := min(len(data), page-int(at%page))
						f(at, data[:n])
						data = data[n:]
					}
				}
				seed++
				want := diskiotest.Pattern(seed, 0, size)
				each(want, r.Put)
				r.io(0, nvmetest.IO(nvmetest.Write, 0, 9, size/512, r.PRPs(list, pages...)))
				require.True(t, bytes.Equal(want, r.disk.Content(9*512, size)), "%d bytes from %d, list at %#x", size, offset, list)
				r.io(0, nvmetest.IO(nvmetest.Read, 0, 10, size/512, r.PRPs(list, pages...)))
				each(r.disk.Content(10*512, size), func(at memory.GPA, part []byte) { require.Equal(t, part, r.Get(at, len(part))) })
			}
		}
	}
}

func TestErrors(t *testing.T) {
	r := newRig(t, 4*mib, 512)
	r.io(0x001, command{Opcode: 0x05, Namespace: 1})
	r.io(0x00B, command{Opcode: nvmetest.Write, Namespace: 2, PRP: onePage})
	r.io(0x002, command{Opcode: nvmetest.Write, Namespace: 1, Flags: 0x40, PRP: onePage}) // SGL
	r.io(0x002, nvmetest.IO(nvmetest.Write, 0, 0, mib/512+1, onePage))
	r.io(0x080, nvmetest.IO(nvmetest.Write, 0, 4*mib/512-1, 2, onePage))
	r.io(0x080, nvmetest.IO(nvmetest.Write, 0, 1<<55, 1, onePage))
	r.io(0x013, nvmetest.IO(nvmetest.Write, 0, 0, 1, [2]memory.GPA{dataAt + 2}))
	r.io(0x013, nvmetest.IO(nvmetest.Write, 0, 0, 16, [2]memory.GPA{dataAt, dataAt + 512}))
	r.io(0x004, nvmetest.IO(nvmetest.Write, 0, 0, 16, [2]memory.GPA{dataAt, diskiotest.Size}))
	r.io(0x004, nvmetest.IO(nvmetest.Write, 0, 0, 24, [2]memory.GPA{dataAt, diskiotest.Size}))
	r.disk.Err = block.ErrMedium
	r.io(0x281, nvmetest.IO(nvmetest.Read, 0, 0, 1, onePage))
	r.io(0x280, nvmetest.IO(nvmetest.Write, 0, 0, 1, onePage))
	r.io(0x280, command{Opcode: nvmetest.Flush, Namespace: 1})
	r.disk.Err, r.disk.Properties.ReadOnly = nil, true
	r.io(0x020, nvmetest.IO(nvmetest.Write, 0, 0, 1, onePage))
	require.Empty(t, r.disk.Done())
}

func TestDeallocate(t *testing.T) {
	r := newRig(t, 1<<30, 512)
	var ranges []byte
	for _, x := range [][2]uint64{{8, 2}, {99, 0}, {2048, 128*2048 + 1}, {0, 0}} {
		ranges = le.AppendUint64(le.AppendUint64(ranges, x[1]<<32), x[0])
	}
	r.Put(dataAt, ranges)
	r.io(0, command{Opcode: nvmetest.DatasetManagement, Namespace: 1, PRP: onePage, Dwords: dwords{3, 3}})
	require.Empty(t, r.disk.Done(), "without the attribute")
	r.io(0, command{Opcode: nvmetest.DatasetManagement, Namespace: 1, PRP: onePage, Dwords: dwords{3, 4}})
	require.Equal(t, []string{"discard 4096+1024", "discard 1048576+134217728", "discard 135266304+512"}, r.disk.Done())
}

func TestFullCompletionQueue(t *testing.T) {
	r := newRig(t, mib, 512)
	for id := range uint16(7) {
		r.Submit(nvmetest.IO(nvmetest.Flush, id, 0, 1, onePage))
	}
	r = r.migrate(r.disk)
	var ids []uint16
	for _, n := range []int{3, 3, 1} {
		done := r.Reap()
		require.Len(t, done, n)
		for _, c := range done {
			ids = append(ids, c.ID)
		}
		r.guest.Settle()
	}
	require.Equal(t, []uint16{0, 1, 2, 3, 4, 5, 6}, ids)
	require.Len(t, r.disk.Done(), 7, "none is carried out twice")
}

func TestInterrupts(t *testing.T) {
	r := newRig(t, mib, 512)
	flush := nvmetest.IO(nvmetest.Flush, 0, 0, 1, onePage)
	r.Submit(flush)
	require.True(t, r.guest.Pin.Level())
	r.SetReg(nvmetest.INTMS, 1)
	require.False(t, r.guest.Pin.Level())
	r.SetReg(nvmetest.INTMC, 1)
	require.True(t, r.guest.Pin.Level())
	require.EqualValues(t, 1, r.Reap()[0].Head)
	require.False(t, r.guest.Pin.Level())

	r.EnableMessages()
	r.Submit(flush, flush, flush)
	require.Equal(t, []uint32{1}, r.guest.Signalled(), "one for a batch")
	require.False(t, r.guest.Pin.Level())
}

func TestQueuesThatAreNotRAM(t *testing.T) {
	for which := range 2 {
		r := newRig(t, mib, 512)
		r.Enable()
		var create [2]command
		create[0], create[1] = r.Creation()
		create[which].PRP[0] = 1 << 40
		r.Admin().Submit(create[:]...)
		r.Submit(nvmetest.IO(nvmetest.Flush, 0, 0, 1, onePage))
		r.guest.Settle()
		require.EqualValues(t, nvmetest.CFS, r.Reg(nvmetest.CSTS)&nvmetest.CFS)
		require.Len(t, r.guest.Logged, 1)
		require.Zero(t, r.guest.Clock.Armed())
		r.Enable()
		require.True(t, r.Create())
	}
}
