package nucleus

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/x86/cper"
	"ringo/x86/cper/cpertest"
)

func TestTakeBlocks(t *testing.T) {
	region := slices.Concat(
		cpertest.Block(cper.Fatal, cpertest.Memory(cper.Fatal, "DIMM_A1", 0x12345678)),
		cpertest.Block(cper.Corrected, cpertest.Memory(cper.Corrected, "", 0x1000)),
		make([]byte, 100))
	all := takeBlocks(region)
	require.Len(t, all, 2)
	require.Equal(t, cper.Fatal, all[0].Severity)
	require.Empty(t, takeBlocks(region), "the firmware has its memory back")
}

// TestSparedRange: a table that is wrong has nobody write into memory that is in use.
func TestSparedRange(t *testing.T) {
	resetBoot()
	defer resetBoot()
	bootInfo.nRanges = copy(bootInfo.ranges[:], []memRange{{0, 0xa0000, e820RAM}, {1 << 20, 1 << 30, e820RAM}, {1 << 30, 1<<30 + 0x3800, 2}})
	for at, want := range map[uint64]bool{
		0: false, 0x70000: true, 0x9f000: true, 0xa0000: false, 0x9f001: false, 1 << 20: false, 1<<30 - 1: false,
		1 << 30: true, 1<<30 + 0x2fff: true, 1<<30 + 0x3001: false, 1 << 46: false, ^uint64(0): false, ^uint64(0xfff): false,
	} {
		require.Equal(t, want, sparedRange(at, 0x1000), "%#x", at)
	}
	require.False(t, sparedRange(0x70000, 0))
	require.False(t, sparedRange(0x70000, ^uint32(0)))
}

// generic makes a structure of the HEST: of type 9, or of type 10 with an answer of 4 bits
// at bit 8 of its register.
func generic(kind, notify uint8, interval uint32) hestSource {
	s := make([]byte, genericBytes)
	s[0], s[7], s[32] = kind, 1, notify
	binary.LittleEndian.PutUint32(s[36:], interval)
	if kind == 10 {
		s = append(s, make([]byte, genericV2Bytes-genericBytes)...)
		s[65], s[66] = 4, 8
		s[76], s[84] = 0xe, 1
	}
	return s
}

func TestHESTSources(t *testing.T) {
	machineCheck, corrected, off := make([]byte, 40+2*28), make([]byte, 48+28), generic(9, 0, 0)
	machineCheck[32] = 2
	corrected[0] = 1
	corrected[6] = 1
	corrected[7] = 1
	corrected[44] = 1
	corrected[48] = 9
	off[7] = 0
	hest := func(count byte, structures ...[]byte) []byte {
		return table("HEST", append([]byte{count, 0, 0, 0}, slices.Concat(structures...)...)...)
	}
	list, err := hestSources(hest(5, machineCheck, generic(9, notifyPolled, 5000), corrected, off, generic(10, 3, 0)))
	require.NoError(t, err)
	require.Len(t, list, 3)
	require.Equal(t, 5*time.Second, list[0].every())
	require.Equal(t, 10*time.Second, list[2].every(), "an SCI")
	list[1].leaveBanks()
	require.True(t, firmwareBanks[9])
	clear(firmwareBanks[:])
	list[1][6] = 0
	list[1].leaveBanks()
	require.False(t, firmwareBanks[9])
	require.Equal(t, 100*time.Millisecond, generic(9, notifyPolled, 0).every())

	whole := hest(3, generic(10, 0, 0), machineCheck, corrected)
	for n := range whole {
		list, err = hestSources(whole[:n])
		require.Equal(t, n >= hestHead, err != nil, "%d bytes", n)
		require.LessOrEqual(t, len(list)*correctedBytes, n)
	}
	list, err = hestSources(nil)
	require.Empty(t, list)
	require.NoError(t, err)
}

// TestReadSource: an uncorrected error takes the page out of use, a corrected one does not,
// and the firmware gets its answer in its own bits.
func TestReadSource(t *testing.T) {
	defer forgetRetired()
	resetCPUs(1)
	asCPU(t, 0)
	newErrors()
	ack := uint64(0xffff)
	s := errorSource{ack: &ack}
	s.keep, s.write = hestSource(generic(10, 0, 0)).answer()
	require.False(t, s.read())
	s.block = cpertest.Block(cper.Recoverable, cpertest.Memory(cper.Recoverable, "DIMM_A1", 0x12345678), cpertest.Memory(cper.Corrected, "", 0x54321000))
	require.True(t, s.read())
	require.EqualValues(t, 0xffff, ack)
	ack = 0xf0ff
	require.False(t, s.read())
	require.EqualValues(t, 0xf0ff, ack, "there was nothing")
	s.block = cpertest.Block(cper.Corrected)
	require.True(t, s.read())
	require.EqualValues(t, 0xf1ff, ack)

	all := newErrors()
	require.Len(t, all, 3)
	require.Equal(t, "uncorrected hardware error reported by the firmware: memory at 0x12345678, DIMM_A1, node 0, card 1, module 2, multi-bit ECC; the memory at 0x12345000 is not used again", all[0].String())
	require.True(t, !all[0].Corrected() && all[1].Corrected() && all[2].Corrected())
	require.False(t, sound(0x12345000, 0))
	require.True(t, sound(0x54321000, 0))
}

// TestNMISources: of two CPUs that get the same NMI one reads, and neither takes it for one
// without a reason.
func TestNMISources(t *testing.T) {
	resetCPUs(1)
	asCPU(t, 0)
	newErrors()
	defer nSources.Store(0)
	for i, nmi := range []bool{false, true} {
		errorSources[i] = errorSource{nmi: nmi, block: cpertest.Block(cper.Corrected)}
	}
	nSources.Store(2)
	readingNMI.Store(1)
	require.True(t, readNMISources())
	require.Empty(t, newErrors())
	readingNMI.Store(0)
	require.True(t, readNMISources())
	require.Len(t, newErrors(), 1)
	require.False(t, readNMISources())
	PollSources()
	require.Len(t, newErrors(), 1)
}

// FuzzHEST: no table leads behind its end.
func FuzzHEST(f *testing.F) {
	f.Add(table("HEST", slices.Concat([]byte{2, 0, 0, 0}, generic(9, 0, 1), generic(10, 4, 0))...))
	f.Fuzz(func(_ *testing.T, b []byte) {
		defer clear(firmwareBanks[:])
		list, _ := hestSources(b)
		for _, h := range list {
			if h[0] == hestCorrected {
				h.leaveBanks()
				continue
			}
			h.every()
			if h[0] == hestGenericV2 {
				h.answer()
			}
		}
	})
}
