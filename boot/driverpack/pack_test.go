package driverpack

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	description = Description{Release: "6.12", Cmdline: "quiet", Drivers: map[string][]string{"ixgbe": {"8086:10fb"}, "lpfc": {"10df:"}}}
	kernel      = bytes.Repeat([]byte("kernel "), chunkSize/3)
)

func sample(t testing.TB) []byte {
	data, err := Write(description, []byte("notices\n"), kernel, []byte("initramfs"), []byte("reader"))
	require.NoError(t, err)
	return data
}

func read(f *File) ([]byte, error) { return io.ReadAll(io.NewSectionReader(f, 0, f.Size())) }

// reseal corrects the checksum of a changed pack.
func reseal(data []byte) {
	body := len(data) - trailerSize
	binary.LittleEndian.PutUint32(data[body+4*fieldSum:], crc32.ChecksumIEEE(data[:body]))
}

func TestRead(t *testing.T) {
	golden, err := os.ReadFile("testdata/version-1")
	require.NoError(t, err)
	for _, data := range [][]byte{golden, sample(t)} {
		p, err := Parse(data)
		require.NoError(t, err)
		require.Equal(t, description, p.Description)
		got, err := read(p.Kernel())
		require.NoError(t, err)
		require.True(t, bytes.Equal(kernel, got))
		got, err = read(p.Initramfs())
		require.NoError(t, err)
		require.Equal(t, "initramfs", string(got))
		require.Equal(t, []string{"ixgbe", "lpfc", ""}, []string{p.Driver(0x8086, 0x10fb), p.Driver(0x10df, 1), p.Driver(0x8086, 1)})
	}
}

func TestFileReaderIsOptional(t *testing.T) {
	golden, err := os.ReadFile("testdata/version-1")
	require.NoError(t, err)
	p, err := Parse(golden)
	require.NoError(t, err)
	require.Nil(t, p.FileReader())

	data := sample(t)
	p, err = Parse(data)
	require.NoError(t, err)
	got, err := read(p.FileReader())
	require.NoError(t, err)
	require.Equal(t, "reader", string(got))

	data = bytes.Replace(data, []byte(`"file-reader":{"size":6`), []byte(`"file-reader":{"size":0`), 1)
	reseal(data)
	_, err = Parse(data)
	require.ErrorIs(t, err, ErrDamaged)
}

func TestSplit(t *testing.T) {
	bundle, pack, zeros := []byte("bundle\x00\x00"), sample(t), make([]byte, 10_001)
	for _, parts := range [][][]byte{{pack}, {pack, zeros}, {pack, zeros, pack}} {
		before, got := Split(slices.Concat(bundle, slices.Concat(parts...)))
		require.Equal(t, bundle, before)
		require.Equal(t, pack, got)
	}
	for _, data := range [][]byte{nil, zeros, bundle, slices.Concat(pack, bundle)} {
		before, got := Split(data)
		require.Equal(t, data, before)
		require.Nil(t, got)
	}
}

func TestRefusals(t *testing.T) {
	parse := func(data []byte) error {
		_, err := Parse(data)
		return err
	}
	data := sample(t)
	require.ErrorContains(t, parse(data[:len(data)-1]), "not all of one")
	require.ErrorContains(t, parse(data[1:]), "of its")
	data[0]++
	require.ErrorContains(t, parse(data), "checksum")
	data = sample(t)
	data[len(data)-trailerSize+4*fieldVersion]++
	require.NoError(t, Verify(data), "an update may bring the pack of a later release")
	require.ErrorContains(t, parse(data), "has version 2")
}

// FuzzParse: a pack with a right checksum is refused or gives files of their stated sizes.
func FuzzParse(f *testing.F) {
	f.Add(sample(f))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, data = Split(bytes.Clone(data)); len(data) < trailerSize {
			return
		}
		reseal(data)
		if p, err := Parse(data); err == nil {
			n, err := io.Copy(io.Discard, io.NewSectionReader(p.Kernel(), 0, p.Kernel().Size()))
			require.True(t, err != nil || n == p.Kernel().Size())
		}
	})
}
