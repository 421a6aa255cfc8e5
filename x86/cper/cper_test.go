package cper_test

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/x86/cper"
	"ringo/x86/cper/cpertest"
)

// said returns what a region's blocks say, and gives them back.
func said(region []byte) (all []string) {
	for {
		b, size := cper.Open(region)
		if size == 0 {
			return all
		}
		for e := (cper.Error{}); b.Next(&e); {
			all = append(all, e.String())
		}
		cper.Done(region)
		region = region[size:]
	}
}

// section has numbers of 1, 2, 4 or 8 bytes at their offsets.
func section(size int, fields map[int]any) []byte {
	b := make([]byte, size)
	for at, v := range fields {
		_, err := binary.Encode(b[at:], binary.LittleEndian, v)
		if err != nil {
			panic(err)
		}
	}
	return b
}

// TestSections has each kind of section, laid out as the specification says.
func TestSections(t *testing.T) {
	for _, c := range []struct {
		want, kind string
		section    []byte
	}{
		{
			"memory at 0x123456789, DIMM_B2, node 1, card 2, module 3, bank 4, SMBIOS handle 0x1101, multi-bit ECC", cpertest.MemoryType,
			section(80, map[int]any{0: uint64(0x2407a), 16: uint64(0x123456789), 32: uint16(1), 34: uint16(2), 36: uint16(3), 38: uint16(4), 72: uint8(3), 78: uint16(0x1101)}),
		},
		{
			"memory at 0x123456789, DIMM_B2, module 3, SMBIOS handle 0x1101, found by scrubbing, not corrected", cpertest.Memory2Type,
			section(96, map[int]any{0: uint64(0x82022), 16: uint64(0x123456789), 32: uint16(1), 36: uint16(3), 61: uint8(14), 92: uint32(0x1101)}),
		},
		{
			"processor with APIC ID 260 at 0x7000, DIMM_B2, cache, bus", cpertest.ProcessorType,
			section(192, map[int]any{0: uint64(0x304), 10: uint8(5), 152: uint64(260), 160: uint64(0x7000)}),
		},
		{
			"processor with APIC ID 9, DIMM_B2, TLB, microarchitecture", cpertest.ProcessorX86Type,
			append(append(section(64, map[int]any{0: uint64(2<<2 | 1), 8: uint64(9)}),
				append(cpertest.GUID("FC06B535-5E1F-4562-9F25-0A3B9ADB63C3"), make([]byte, 48)...)...),
				append(cpertest.GUID("48AB7F57-DC34-4F6C-A7D3-B0B5B0A74314"), make([]byte, 48)...)...),
		},
		{
			"PCI device 0001:3b:1f.2 [8086:1572], AER status 0x4000 uncorrected, 0x40 corrected, DIMM_B2", cpertest.PCIeType,
			section(208, map[int]any{0: uint64(0x88), 24: uint16(0x8086), 26: uint16(0x1572), 31: uint8(2), 32: uint8(0x1f), 33: uint16(1), 35: uint8(0x3b), 116: uint32(0x4000), 128: uint32(0x40)}),
		},
		{
			"the firmware's own record 0x77, DIMM_B2", cpertest.FirmwareType,
			section(32, map[int]any{0: uint8(2), 8: uint64(0x77)}),
		},
		{"section of the type 71761d37-32b2-45cd-a7d0-b0fedd93e8cf, DIMM_B2", "71761D37-32B2-45CD-A7D0-B0FEDD93E8CF", nil},
	} {
		region := cpertest.Block(cper.Fatal, cpertest.Entry(c.kind, cper.Fatal, "DIMM_B2", c.section))
		require.Equal(t, []string{"fatal hardware error reported by the firmware: " + c.want}, said(region))
	}
}

// TestBlocks: a region has several blocks, each with several errors, and nothing is told twice.
func TestBlocks(t *testing.T) {
	first := cpertest.Block(cper.Recoverable, cpertest.Memory(cper.Recoverable, "A", 0x1000), cpertest.Memory(cper.Corrected, "", 0x2000))
	binary.LittleEndian.PutUint32(first[4:], uint32(len(first))) // raw data behind the entries
	binary.LittleEndian.PutUint32(first[8:], 8)
	region := slices.Concat(first, make([]byte, 8), cpertest.Block(cper.Informational), make([]byte, 100))
	require.Equal(t, []string{
		"uncorrected hardware error reported by the firmware: memory at 0x1000, A, node 0, card 1, module 2, multi-bit ECC",
		"corrected hardware error reported by the firmware: memory at 0x2000, node 0, card 1, module 2, multi-bit ECC",
		"message of the hardware reported by the firmware: no description",
	}, said(region))
	require.Empty(t, said(region))
	require.Empty(t, said(slices.Repeat([]byte{0xff}, 64)), "memory that nobody has written")
}

// TestPage: only what names a page of memory takes it out of use.
func TestPage(t *testing.T) {
	page := func(kind string, known, mask uint64) uint64 {
		s := section(200, map[int]any{0: known, 16: uint64(0x12345678), 24: mask, 160: uint64(0x12345678)})
		b, _ := cper.Open(cpertest.Block(cper.Fatal, cpertest.Entry(kind, cper.Fatal, "", s)))
		var e cper.Error
		require.True(t, b.Next(&e))
		return e.Page()
	}
	require.EqualValues(t, 0x12345000, page(cpertest.MemoryType, 2, 0))
	require.EqualValues(t, 0x12345000, page(cpertest.MemoryType, 6, 0x3fffffffffc0))
	require.EqualValues(t, 0x12345000, page(cpertest.Memory2Type, 6, ^uint64(0xfff)))
	require.Zero(t, page(cpertest.MemoryType, 6, 0x3fffffffe000), "two pages")
	require.Zero(t, page(cpertest.MemoryType, 0, 0))
	require.Zero(t, page(cpertest.ProcessorType, 0x200, 0))
}

// FuzzBlocks: whatever the firmware writes, reading it ends, and the text can be printed.
func FuzzBlocks(f *testing.F) {
	f.Add(cpertest.Block(cper.Fatal, cpertest.Memory(cper.Fatal, "DIMM", 0x1000)))
	f.Add(cpertest.Block(cper.Corrected, cpertest.Entry(cpertest.PCIeType, cper.Corrected, "", make([]byte, 208)), cpertest.Entry(cpertest.ProcessorX86Type, cper.Fatal, "", slices.Repeat([]byte{0xff}, 64))))
	f.Fuzz(func(t *testing.T, region []byte) {
		for _, text := range said(region) {
			for _, c := range []byte(text) {
				require.True(t, c >= ' ' && c <= '~', "%q", text)
			}
		}
		require.Empty(t, said(region))
	})
}
