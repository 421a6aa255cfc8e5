package imagefile

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"ringo/memory/budget"
	"ringo/storage/diskimage"
	"ringo/testkit/tier"
)

// streamed returns what an upload stores of a file, up to a bound on decompression bombs.
func streamed(file []byte, heap *budget.Account) ([]byte, diskimage.Format, error) {
	s, err := NewStream(iotest.DataErrReader(iotest.HalfReader(bytes.NewReader(file))), uint64(len(file)), 512, heap)
	if err != nil {
		return nil, "", err
	}
	defer s.Close()
	content, err := io.ReadAll(io.LimitReader(s, 8<<20))
	if err != nil {
		return nil, "", err
	}
	size, err := s.End()
	return content[:size], s.Format, err
}

// compressed runs a compressor.
func compressed(t *testing.T, command string, content []byte) []byte {
	words := strings.Fields(command)
	if _, err := exec.LookPath(words[0]); err != nil {
		tier.Missing(t, words[0], "is not installed")
	}
	c := exec.Command(words[0], words[1:]...)
	c.Stdin = bytes.NewReader(content)
	file, err := c.Output()
	require.NoError(t, err)
	return file
}

func TestDecompression(t *testing.T) {
	disk := slices.Concat(noise(100), make([]byte, 2*headSize), noise(50))
	for _, command := range []string{"gzip", "xz -0", "xz -T2 --block-size=30000 --x86 --lzma2=preset=0", "zstd", "bzip2 -1"} {
		t.Run(command, func(t *testing.T) {
			file := compressed(t, command, disk)
			got, _, err := streamed(slices.Concat(file, file), nil)
			require.NoError(t, err)
			require.True(t, bytes.Equal(slices.Concat(disk, disk), got), "both streams count")

			_, format, err := streamed(compressed(t, command, []byte("vhdxfile")), nil)
			require.NoError(t, err)
			require.Equal(t, diskimage.VHDX, format)
			_, _, err = streamed(compressed(t, command, file), nil)
			require.ErrorIs(t, err, ErrFormat, "compressed twice")

			for n := 10; n < len(file); n++ {
				if n%16 == 0 || n < 30 || n > len(file)-50 {
					_, _, err := streamed(file[:n], nil)
					require.ErrorIs(t, err, diskimage.ErrIncomplete, "%d of %d bytes", n, len(file))
				}
			}
			file[len(file)/3]++
			_, _, err = streamed(file, nil)
			require.True(t, errors.Is(err, diskimage.ErrCorrupt) || errors.Is(err, diskimage.ErrIncomplete), "%v", err)
		})
	}
}

// TestWindowsAreCharged: the files ask for 64 and 128 MiB.
func TestWindowsAreCharged(t *testing.T) {
	for name, window := range map[string]uint64{"disk.xz": 64 << 20, "disk.zst": 128 << 20} {
		file, err := os.ReadFile("testdata/" + name)
		require.NoError(t, err)
		heap := budget.Fixed(window)
		_, _, err = streamed(file, heap)
		require.ErrorIs(t, err, budget.ErrExceeded, name)
		heap = budget.Fixed(window + codecBytes)
		s, err := NewStream(bytes.NewReader(file), uint64(len(file)), 512, heap)
		require.NoError(t, err)
		require.Equal(t, heap.Limit(), heap.Used())
		s.Close()
		s.Close()
		require.Zero(t, heap.Used())

		small := compressed(t, map[string]string{"disk.xz": "xz -0", "disk.zst": "zstd"}[name], make([]byte, 512))
		_, _, err = streamed(slices.Concat(small, file), heap)
		require.ErrorContains(t, err, "a window of more than 8 MiB", "a later stream gets no more than was charged")
		require.Zero(t, heap.Used())
	}
	_, _, err := streamed([]byte(zstdMagic+"\x00\x90\x01\x00\x00"), nil)
	require.ErrorContains(t, err, "a window of more than 128 MiB; unpack it with: zstd -dc")
}

// TestErrorOfTheSource is no verdict on the file.
func TestErrorOfTheSource(t *testing.T) {
	file, broken := compressed(t, "gzip -1", noise(2*compressedHead)), errors.New("canceled")
	s, err := NewStream(io.MultiReader(bytes.NewReader(file[:len(file)-99]), iotest.ErrReader(broken)), uint64(len(file)), 512, nil)
	require.NoError(t, err)
	_, err = io.Copy(io.Discard, s)
	require.Equal(t, broken, err)
}

func TestWhatFollowsACompleteStream(t *testing.T) {
	disk := slices.Concat(noise(512), make([]byte, 2*headSize))
	for _, command := range []string{"gzip", "bzip2 -1"} {
		file := compressed(t, command, disk)
		for _, trailer := range [][]byte{[]byte("# a signature\n"), make([]byte, 2*compressedHead), {0, 0}} {
			r := bytes.NewReader(slices.Concat(file, file, trailer))
			s, err := NewStream(r, uint64(r.Len()), 512, nil)
			require.NoError(t, err)
			got, err := io.ReadAll(s)
			require.NoError(t, err, command)
			require.True(t, bytes.Equal(slices.Concat(disk, disk), got))
			require.Zero(t, r.Len(), "a checksum covers the trailer")
		}
		for _, n := range []int{1, 2, 20} {
			_, _, err := streamed(slices.Concat(file, file[:n]), nil)
			require.ErrorIs(t, err, diskimage.ErrIncomplete, "%s: %d bytes of a second stream", command, n)
		}
	}
}

func TestAFileOfUnknownLength(t *testing.T) {
	s, err := NewStream(bytes.NewReader(compressed(t, "gzip", []byte("vhdxfile"))), 0, 512, nil)
	require.NoError(t, err)
	require.Equal(t, diskimage.VHDX, s.Format)
	_, err = NewStream(strings.NewReader("<!DOCTYPE html><html></html>"), 0, 512, nil)
	require.ErrorContains(t, err, "HTML")
}
