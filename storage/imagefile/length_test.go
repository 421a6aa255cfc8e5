package imagefile

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/iso9660"
	"ringo/storage/part"
	"ringo/storage/ram"
)

// withMBR is a disk of 1 MiB with one partition.
func withMBR(status, kind byte, first, count uint32) []byte {
	b := make([]byte, 1<<20)
	b[446] = status
	b[446+4] = kind
	b[510] = 0x55
	b[511] = 0xaa
	binary.LittleEndian.PutUint32(b[446+8:], first)
	binary.LittleEndian.PutUint32(b[446+12:], count)
	return b
}

func TestTruncatedRawImages(t *testing.T) {
	gpt := make([]byte, 1<<20)
	require.NoError(t, part.Write(ram.NewBytes(gpt, false), &part.Table{ID: part.NewGUID()}))
	iso := iso9660.Make("label", []iso9660.File{{Name: "a", Data: noise(100 << 10)}})
	for what, file := range map[string][]byte{"GPT": gpt, "MBR": withMBR(0x80, 0x83, 64, 2048-64), "ISO 9660": iso} {
		require.NoError(t, judge(t, file), what)
		require.NoError(t, judge(t, append(file, make([]byte, 4097)...)), what)
		for _, n := range []int{len(file) - 1, len(file) - 512, len(file) / 2, 33 << 10} {
			err := judge(t, file[:n])
			require.ErrorIs(t, err, ErrTruncated, "%s, %d bytes", what, n)
			require.ErrorContains(t, err, what)
		}
		for n := 0; n < 35<<10; n += 61 {
			_ = judge(t, file[:n])
		}
	}
}

func TestWhatTellsNoLength(t *testing.T) {
	kernel := withMBR(0, 0x83, 64, 1<<20)
	copy(kernel[0x202:], "HdrS")
	damagedGPT := withMBR(0, 0xee, 1, 1<<32-1)
	copy(damagedGPT[512:], "EFI PART\x00\x00\x01\x00\x5c")
	damagedGPT[512+36] = 1
	for name, file := range map[string][]byte{
		"boot code": withMBR('r', 0x83, 64, 1<<20), "unused entry": withMBR(0, 0, 64, 1<<20), "kernel": kernel, "damaged GPT": damagedGPT,
	} {
		require.NoError(t, judge(t, file), name)
	}
}
