package scsi_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/diskio/diskiotest"
	"ringo/devices/scsi"
)

func TestEachFormOfReadAndWrite(t *testing.T) {
	onEach(t, nil, func(t *testing.T, r *rig) {
		for i, forms := range [][2][]byte{
			{{0x0A, 0, 0, 7, 2, 0}, {0x08, 0, 0, 7, 2, 0}},
			{cdb10(0x2A, 0, 7, 2), cdb10(0x28, 0, 7, 2)},
			{{0xAA, 5: 7, 9: 2, 11: 0}, {0xA8, 5: 7, 9: 2, 11: 0}},
			{cdb16(0x8A, 0, 7, 2), cdb16(0x88, 0, 7, 2)},
		} {
			data := diskiotest.Pattern(byte(10+i), 0, 1024)
			r.good(call{cdb: forms[0], out: data})
			require.Equal(t, data, r.good(call{cdb: forms[1], room: 1024}))
			require.Equal(t, []string{"write 3584+1024", "read 3584+1024"}, r.disk.Done())
		}
		require.Len(t, r.good(call{cdb: []byte{0x08, 5: 0}, room: 256 * 512}), 256*512, "READ (6) has 0 for 256")
		require.Equal(t, diskiotest.Pattern(2, 3*4096, 4096), r.good(call{to: second, cdb: cdb10(0x28, 0, 3, 1), room: 4096}))
	})
}

func TestALongTransferGoesInParts(t *testing.T) {
	onEach(t, nil, func(t *testing.T, r *rig) {
		data := diskiotest.Pattern(9, 0, 5<<20)
		r.good(write(8, data))
		require.Len(t, r.disk.Done(), 3)
		require.True(t, bytes.Equal(data, r.good(read(8, 5<<11))))
	})
}

func TestWritesAreStableWhenTheGuestAsks(t *testing.T) {
	onEach(t, nil, func(t *testing.T, r *rig) {
		block := make([]byte, 512)
		r.good(write(1, block))
		r.good(call{cdb: cdb10(0x2A, 8, 2, 1), out: block})
		r.good(call{cdb: cdb10(0x35, 0, 0, 0)})
		require.Equal(t, []string{"write 512+512", "write 1024+512 FUA", "flush"}, r.disk.Done())

		caching := call{cdb: []byte{0x1A, 8, 0x08, 0, 255, 0}, room: 255}
		require.EqualValues(t, 4, r.good(caching)[4+2], "the write cache is on")
		r.good(call{cdb: []byte{0x15, 0x10, 0, 0, 24, 0}, out: []byte{4: 0x08, 5: 18, 23: 0}})
		r.restart(func() {})
		require.Zero(t, r.good(caching)[4+2])
		r.good(write(1, block))
		require.Equal(t, []string{"flush", "write 512+512 FUA"}, r.disk.Done())
	})
}

func TestUnmapAndWriteSame(t *testing.T) {
	unmap := func(extents ...[2]uint32) call {
		list := be.AppendUint32(be.AppendUint16(be.AppendUint16(nil, uint16(6+16*len(extents))), uint16(16*len(extents))), 0)
		for _, e := range extents {
			list = be.AppendUint64(be.AppendUint64(list, uint64(e[0])), uint64(e[1])<<32)
		}
		return call{cdb: cdb10(0x42, 0, 0, uint16(len(list))), out: list}
	}
	onEach(t, nil, func(t *testing.T, r *rig) {
		r.good(unmap([2]uint32{8, 8}, [2]uint32{99, 0}, [2]uint32{32, 16}))
		require.EqualValues(t, 0x05_21_00, r.do(unmap([2]uint32{8, 8}, [2]uint32{diskSize / 512, 1})).sense)
		r.good(call{cdb: cdb16(0x93, 8, 64, 8), out: make([]byte, 512)})
		require.Len(t, r.disk.Done(), 3, "a list with a wrong extent changes nothing")

		block := diskiotest.Pattern(7, 0, 512)
		r.good(call{cdb: cdb10(0x41, 0, 4, 300), out: block})
		wanted := slices.Concat(diskiotest.Pattern(0, 3*512, 512), bytes.Repeat(block, 300), diskiotest.Pattern(0, 304*512, 512))
		require.True(t, bytes.Equal(wanted, r.disk.Content(3*512, 302*512)))
	})
}

func TestIdentityAndCapacity(t *testing.T) {
	wwn := []byte{0x50, 0, 0xC5, 0, 0x15, 0xEA, 0x71, 0xAC}
	identify := func(c *scsi.Config) { c.Identity = scsi.Identity{Vendor: "VMware", Serial: "drive-scsi0", WWN: wwn} }
	onEach(t, identify, func(t *testing.T, r *rig) {
		require.Equal(t, "VMware  Virtual disk    ", string(r.good(call{cdb: []byte{0x12, 4: 36, 5: 0}, room: 36})[8:32]))
		require.Equal(t, []byte{0x00, 0x80, 0x83, 0xB0, 0xB1, 0xB2}, r.good(page(0))[4:])
		require.Equal(t, "drive-scsi0", string(r.good(page(0x80))[4:]))
		require.Equal(t, slices.Concat([]byte{2, 0, 0, 11}, []byte("drive-scsi0"), []byte{1, 3, 0, 8}, wwn), r.good(page(0x83))[4:])
		require.Equal(t, []byte{0, 1, 0xFF, 0xFF, 0, 0, 2, 0}, r.good(call{cdb: cdb10(0x25, 0, 0, 0), room: 8}))
		capacity := r.good(call{cdb: cdb16(0x9E, 0x10, 0, 32), room: 32})
		require.Equal(t, []byte{3, 0x80}, capacity[13:15], "eight blocks make a physical one, and the disk is thin")
		require.Equal(t, []byte{3: 8, 15: 0}, r.good(call{cdb: []byte{0xA0, 9: 255, 11: 0}, room: 255}))
	})
}

func TestWrongCommandsChangeNothing(t *testing.T) {
	onEach(t, nil, func(t *testing.T, r *rig) {
		block := make([]byte, 512)
		for name, x := range map[string]struct {
			call
			wanted any
		}{
			"beyond the end":       {write(diskSize/512-1, make([]byte, 1024)), uint32(0x05_21_00)},
			"an extent that wraps": {call{cdb: cdb16(0x8A, 0, 1<<64-1, 1), out: block}, uint32(0x05_21_00)},
			"an offset that wraps": {call{cdb: cdb16(0x8A, 0, 1<<55, 1), out: block}, uint32(0x05_21_00)},
			"protection":           {call{cdb: cdb10(0x2A, 0x20, 0, 1), out: block}, uint32(0x05_24_00)},
			"FORMAT UNIT":          {call{cdb: []byte{0x04, 5: 0}}, uint32(0x05_20_00)},
			"an unknown page":      {page(0x89), uint32(0x05_24_00)},
			"no such unit":         {call{to: scsi.Address{LUN: 1}, cdb: testUnitReady}, uint32(0x05_25_00)},
			"no such target":       {call{to: scsi.Address{Target: 1}, cdb: testUnitReady}, "no target"},
			"too little data":      {call{cdb: cdb10(0x2A, 0, 0, 2), out: block}, "overrun"},
			"the wrong direction":  {call{cdb: cdb10(0x2A, 0, 0, 1), room: 512}, "overrun"},
		} {
			c := r.do(x.call)
			require.Contains(t, []any{c.sense, c.refusal}, x.wanted, name)
		}
		require.Empty(t, r.disk.Done())
	})
}

func TestAReadOnlyDiskSaysSo(t *testing.T) {
	protect := func(c *scsi.Config) { c.Disk.(*diskiotest.Disk).Properties.ReadOnly = true }
	onEach(t, protect, func(t *testing.T, r *rig) {
		require.EqualValues(t, 0x90, r.good(call{cdb: []byte{0x1A, 8, 0x3F, 0, 4, 0}, room: 4})[2])
		require.EqualValues(t, 0x07_27_00, r.do(write(0, make([]byte, 512))).sense)
	})
}

func TestACDDriveReadsItsMediumAndReportsAChange(t *testing.T) {
	onEach(t, func(c *scsi.Config) { c.CDROM = true }, func(t *testing.T, r *rig) {
		require.Equal(t, []byte{5, 0x80}, r.good(call{cdb: []byte{0x12, 4: 2, 5: 0}, room: 2}))
		third := call{cdb: cdb10(0x28, 0, 3, 1), room: 2048}
		require.Equal(t, diskiotest.Pattern(0, 3*2048, 2048), r.good(third))
		require.NoError(t, r.bus.ChangeMedium(scsi.Address{}, r.disk))
		senses := []uint32{r.do(third).sense, r.do(third).sense, r.do(third).sense}
		require.Contains(t, senses, uint32(0x06_28_00))
		require.Zero(t, senses[2])
	})
}
