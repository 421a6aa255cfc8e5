package ahci_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/devices/ahci/ahcitest"
	"ringo/devices/diskio/diskiotest"
	"ringo/memory"
	"ringo/storage/block"
)

func TestIdentify(t *testing.T) {
	r, _ := withDisk(t, 3<<40, 512)
	id := r.page(command{Opcode: 0xEC})
	require.Equal(t, 512, r.Transferred(0))
	fis := r.Received(ahcitest.PIOSetup)
	require.Equal(t, []byte{0x5F, 0x50, 0, 2}, []byte{fis[0], fis[15], fis[16], fis[17]})
	require.Equal(t, "1S32                ", string(id[20:40]))
	require.EqualValues(t, 1<<28-1, le.Uint32(id[120:]))
	require.EqualValues(t, 3<<40/512, le.Uint64(id[200:]))
	require.Equal(t, []int{31, 1 << 8, 1 << 10, 1 << 6, 1 << 5, 0x6003, 1}, []int{
		word(id, 75), word(id, 76) & (1 << 8), word(id, 86) & (1 << 10), word(id, 84) & (1 << 6), word(id, 85) & (1 << 5), word(id, 106), word(id, 169),
	}, "queue depth, NCQ, 48 bits, FUA, write cache, sector sizes, TRIM")

	r, d := withDisk(t, mib, 4096)
	d.Properties.ReadOnly = true
	r.expect(succeeded, command{Opcode: 0xEF, Features: 0x82})
	id = r.page(command{Opcode: 0xEC})
	require.Equal(t, []int{256, 0x5000, 2048, 0, 0}, []int{word(id, 100), word(id, 106), word(id, 117), word(id, 169), word(id, 85) & (1 << 5)})
}

func TestWhatReachesTheDisk(t *testing.T) {
	const lba28, lba48 = 0x0ABC_DEF1 * 512, 0x0123_4567_89AB * 512
	r, d := withDisk(t, 1<<50, 512)
	short := func(opcode byte) command {
		return command{Opcode: opcode, Device: 0x4A, LBA: 0x77_00BC_DEF1, Count: 0x7702}
	}
	long := func(opcode byte) command {
		return command{Opcode: opcode, Device: 0x40, LBA: lba48 / 512, Count: 0x102}
	}
	request := func(op string, offset, sectors int) string { return fmt.Sprintf("%s %d+%d", op, offset, sectors*512) }
	queuedFUA := ahcitest.Queued(true, 0, lba48/512, 0x102)
	queuedFUA.Device |= 0x80
	for want, commands := range map[string][]command{
		request("read", lba28, 2):               {short(0x20), short(0xC4), short(0xC8)},
		request("write", lba28, 2):              {short(0x30), short(0xC5), short(0xCA)},
		request("read", lba48, 0x102):           {long(0x24), long(0x29), long(0x25), ahcitest.Queued(false, 0, lba48/512, 0x102)},
		request("write", lba48, 0x102):          {long(0x34), long(0x39), long(0x35), ahcitest.Queued(true, 0, lba48/512, 0x102)},
		request("write", lba48, 0x102) + " FUA": {long(0xCE), long(0x3D), queuedFUA},
		request("read", 0, 256):                 {{Opcode: 0xC8, Device: 0x40}},
		request("read", (2*16+3)*63*512, 1):     {{Opcode: 0x20, Device: 3, LBA: 2<<8 | 1, Count: 1}}, // cylinder 2, head 3, sector 1
		"flush":                                 {{Opcode: 0xE7}, {Opcode: 0xEA}, {Opcode: 0xE0}, {Opcode: 0xE6}},
	} {
		for _, c := range commands {
			c.Regions = buffer(mib)
			r.expect(succeeded, c)
			require.Equal(t, []string{want}, d.Done(), "command %#x", c.Opcode)
		}
	}
}

func TestErrors(t *testing.T) {
	r, d := withDisk(t, 3*mib, 512)
	transfer := func(opcode byte, lba uint64, sectors int, regions []region) command {
		return command{Opcode: opcode, Device: 0x40, LBA: lba, Count: uint16(sectors), Regions: regions}
	}
	r.expect(aborted, command{Opcode: 0x00})
	r.expect(aborted, ahcitest.Packet([]byte{0}))
	r.expect(notFound, transfer(0x35, 3*mib/512-1, 2, buffer(1024)))
	r.expect(notFound, transfer(0x35, 0, 4*mib/512, buffer(4*mib))) // not even its first part is written
	r.expect(notFound, transfer(0x42, 3*mib/512, 1, nil))
	r.expect(aborted, transfer(0x35, 0, 2, buffer(512)))
	r.expect(aborted, transfer(0x35, 0, 2, []region{{At: diskiotest.Size - 512, Size: 1024}}))
	d.Err = block.ErrMedium
	r.expect(uncorrectable, transfer(0x25, 0, 1, buffer(512)))
	r.expect(aborted, transfer(0x35, 0, 1, buffer(512)))
	r.expect(aborted, flush)
	d.Err, d.Properties.ReadOnly = nil, true
	r.expect(aborted, transfer(0x35, 0, 1, buffer(512)))
	require.Empty(t, d.Done())
}

func TestTrim(t *testing.T) {
	r, d := withDisk(t, 1<<40, 4096)
	list := make([]byte, 4096)
	for i, extent := range map[int][2]uint64{0: {1, 2}, 2: {3, 1}, 63: {100, 1}, 511: {200, 0xFFFF}} {
		le.PutUint64(list[8*i:], extent[0]|extent[1]<<48)
	}
	r.Put(dataAt, list)
	trim := func(blocks int) command {
		return command{Opcode: 0x06, Features: 1, Count: uint16(blocks), Regions: []region{{At: dataAt, Size: 20}, {At: dataAt + 20, Size: 512*blocks - 20}}}
	}
	r.expect(succeeded, trim(1))
	require.Equal(t, []string{"discard 4096+12288", "discard 409600+4096"}, d.Done())
	r.expect(succeeded, trim(8)) // Linux sends a logical sector of ranges, whatever its size
	require.Equal(t, []string{"discard 4096+12288", "discard 409600+4096", "discard 819200+268431360"}, d.Done())
	require.Equal(t, 4096, r.Transferred(0))
	r.expect(aborted, trim(9))
}

// TestScatteredTransfers has more regions or more bytes than one request of the disk takes.
func TestScatteredTransfers(t *testing.T) {
	r, d := withDisk(t, 1<<30, 512)
	seed := byte(0)
	check := func(t require.TestingT, lba uint64, sizes []int) {
		var regions []region
		at, total := memory.GPA(diskiotest.Size), 0
		for _, n := range sizes {
			at -= memory.GPA(n + 2)
			regions, total = append(regions, region{At: at, Size: n}), total+n
		}
		total &^= 511 // the last regions are too long
		seed++
		want := diskiotest.Pattern(seed, 0, total)
		for rest, i := want, 0; len(rest) > 0; i++ {
			n := min(len(rest), sizes[i])
			r.Put(regions[i].At, rest[:n])
			rest = rest[n:]
		}
		r.expect(succeeded, ahcitest.Queued(true, 0, lba, total/512, regions...))
		require.True(t, bytes.Equal(want, d.Content(lba*512, total)), "written")

		r.expect(succeeded, command{Opcode: 0x25, Device: 0x40, LBA: lba + 1, Count: uint16(total / 512), Regions: regions})
		var got []byte
		for _, x := range regions {
			got = append(got, r.Get(x.At, x.Size)...)
		}
		require.True(t, bytes.Equal(d.Content(lba*512+512, total), got[:total]), "read")
		require.Equal(t, total, r.Transferred(0))
	}
	check(t, 7, []int{2, 4 * mib, 510, mib + 6})
	rapid.Check(t, func(t *rapid.T) {
		sizes := rapid.SliceOfN(rapid.SampledFrom([]int{6, 30, 510, 512, 514}), 250, ahcitest.MaxRegions-1).Draw(t, "sizes")
		check(t, rapid.Uint64Range(0, 999).Draw(t, "lba"), append(sizes, 512))
	})
}
