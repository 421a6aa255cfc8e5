package nucleus

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// TestMapDirect maps ranges that overlap in any order: every frame that one of
// them touches is then at its place, writable, not executable, and no other is there.
func TestMapDirect(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		resetTables()
		huge := rapid.Bool().Draw(t, "1 GiB pages")
		var spans []memRange
		bound := func(name string) phys {
			a := phys(rapid.IntRange(0, 6).Draw(t, name+" GiB")) << 30
			a += phys(rapid.IntRange(0, 3).Draw(t, name+" MiB")) << 20
			return a + phys(rapid.SampledFrom([]int{0, 0, pageSize, 1, 3 * pageSize}).Draw(t, name+" bytes"))
		}
		for range rapid.IntRange(1, 6).Draw(t, "ranges") {
			a, b := bound("from"), bound("to")
			s := memRange{from: min(a, b), to: max(a, b)}
			require.True(t, mapDirect(s.from, s.to, huge))
			spans = append(spans, s)
		}
		expect := func(p phys) bool {
			for _, s := range spans {
				if within(p, p+pageSize, s) {
					return true
				}
			}
			return false
		}
		for i := range phys(8 * 4 * 5) { // the first frames of each MiB where a range may end
			p := i/20<<30 + i/5%4<<20 + i%5*pageSize
			got, flags, ok := translate(physPtr(p) + 0x123)
			require.Equal(t, expect(p), ok, "%#x", p)
			if ok {
				require.Equal(t, p+0x123, got)
				require.EqualValues(t, uint64(pteP|pteRW|pteNX|pteG), flags&^ptePS)
			}
		}
	})
}

func TestMapDirectUsesHugePages(t *testing.T) {
	resetTables()
	require.True(t, mapDirect(0, 1, true), "the tables that all share")
	before := frameFree.Load()
	require.True(t, mapDirect(1<<30, 4<<30, true))
	require.Equal(t, before, frameFree.Load(), "no table for three pages of 1 GiB")
	require.True(t, mapDirect(5<<30, 8<<30, false))
	require.EqualValues(t, 3, before-frameFree.Load(), "a table for each GiB in pages of 2 MiB")
}

// TestMapMemory has the holes of real machines: what is not RAM is not in the
// direct map, at any distance from RAM, and all RAM that is given out is.
func TestMapMemory(t *testing.T) {
	for _, huge := range []bool{false, true} {
		resetTables()
		resetBoot()
		b := &bootInfo
		b.nRanges = copy(b.ranges[:], []memRange{
			{0, 0x9fc00, e820RAM},
			{0x9fc00, 0xa0000, 2},
			{0xf0000, 0x100000, 2},
			{0x100000, 0x7dfd_c000, e820RAM},
			{0x7dfd_c000, 0x7dff_0000, e820ACPI},
			{0x7dff_0000, 0x8000_0000, 2}, // TSEG
			{0xb000_0000, 0xc000_0000, 2}, // configuration space
			{0xfd00_0000, 0x1_0000_0000, 2},
			{0x1_0000_0000, 0x40_0000_0000, e820RAM},
			{0x20_0000_0000, 0x20_0010_0000, 2}, // inside RAM
			{0xfd_0000_0000, 0x100_0000_0000, 2},
			{0x100_0000_0000, 0x101_0000_0000, e820RAM},
		})
		b.hand.ReservedPhys, b.hand.ReservedSize = 16<<20, 8<<20
		b.initrd = memRange{from: 0x8010_0000, to: 0x8020_0001} // where the map says nothing
		require.True(t, mapMemory(huge))

		eachFree(func(from, to phys) {
			for _, p := range []phys{from, from + (to-from)/2, to - 1} {
				got, _, ok := translate(physPtr(p))
				require.True(t, ok && got == p, "%#x is given out", p)
			}
		})
		for _, p := range []phys{0, 0x40e, apPage, 0x9ffff, 0xe0000, 0xfffff, 16 << 20, 0x7dfd_bfff, 0x8010_0000, 0x8020_0000,
			0x1f_ffff_ffff, 0x20_0010_0000, 0x3f_ffff_ffff, 0x100_0000_0000} {
			require.NotZero(t, pageAt(physPtr(p)), "%#x is memory", p)
		}
		for _, p := range []phys{0xa0000, 0xdffff, 0x7dfd_c000, 0x7dff_0000, 0x7fff_ffff, 0x8000_0000, 0x8020_1000, 0xb000_0000, 0xfed0_0000,
			0xffff_f000, 0x20_0000_0000, 0x20_000f_ffff, 0x40_0000_0000, 0xfd_0000_0000, 0xff_ffff_ffff, 0x101_0000_0000} {
			require.Zero(t, pageAt(physPtr(p)), "%#x is no memory", p)
		}
	}
}

// TestEachRAM: RAM is what some entry has whole and no entry of another kind
// touches.
func TestEachRAM(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		resetBoot()
		b := &bootInfo
		for range rapid.IntRange(1, 8).Draw(t, "entries") {
			from := phys(rapid.IntRange(0, 64).Draw(t, "from")) * (pageSize / 4)
			to := from + phys(rapid.IntRange(1, 64).Draw(t, "size"))*(pageSize/4)
			b.ranges[b.nRanges] = memRange{from, to, uint32(rapid.SampledFrom([]int{1, 1, 1, 2, 3}).Draw(t, "kind"))}
			b.nRanges++
		}
		given := map[phys]bool{}
		eachRAM(func(from, to phys) {
			require.Less(t, from, to)
			for p := from; p < to; p += pageSize {
				given[p] = true
			}
		})
		for p := phys(0); p < 40*pageSize; p += pageSize {
			whole, other := false, false
			for _, r := range b.ranges[:b.nRanges] {
				whole = whole || r.kind == e820RAM && r.from <= p && p+pageSize <= r.to
				other = other || r.kind != e820RAM && within(p, p+pageSize, r)
			}
			require.Equal(t, whole && !other, given[p], "%#x", p)
		}
	})
}

func TestTextHasNoWritableAlias(t *testing.T) {
	resetTables()
	resetBoot()
	const base, text, constants = 1<<30 + 3*pageSize, 5 << 20, 3<<20 + 100
	b := &bootInfo
	b.nRanges = copy(b.ranges[:], []memRange{{0x100000, 3 << 30, e820RAM}})
	b.hand.ImagePhys, b.hand.ImageVirt = base, 4<<20
	b.hand.Segments[0] = segment{Virt: 4 << 20, Size: text, Flags: segmentX}
	b.hand.Segments[1] = segment{Virt: 4<<20 + text, Size: constants}
	b.hand.Segments[2] = segment{Virt: 4<<20 + text + 3<<20 + pageSize, Size: 4 << 20, Flags: segmentW}
	require.True(t, mapImageAlias() && mapMemory(true))
	protectImageAlias()
	for p := phys(base - 4<<20); p < base+16<<20; p += pageSize {
		got, flags, ok := translate(physPtr(p))
		require.True(t, ok && got == p, "%#x", p)
		require.Equal(t, p < base || p >= base+text+constants, flags&pteRW != 0, "%#x", p)
	}
}
