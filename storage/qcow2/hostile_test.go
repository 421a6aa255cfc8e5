package qcow2

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/ram"
	"ringo/testkit/alloctest"
)

// FuzzOpen reads and writes hostile images.
func FuzzOpen(f *testing.F) {
	data := make([]byte, 32<<10)
	below := ram.NewBytes(data, false)
	require.NoError(f, Create(below, New{Size: 64 << 10, ClusterBits: 10}))
	m, err := Open(below, Options{})
	require.NoError(f, err)
	require.NoError(f, block.WriteAt(m, fill(1, 4096), 1024))
	require.NoError(f, m.Close())
	for _, at := range []uint64{m.L1Offset, m.refs.table[0], m.slots[0].entry.Load() & offsetMask, m.RefcountOffset, 72, 56, 40} {
		f.Add(disktest.Word(at, flagCompressed|0x2400))
		f.Add(disktest.Word(at, flagCopied|0x400))
		f.Add(append(disktest.Word(at, 1), disktest.Word(m.L1Offset, flagCopied|0x400)...))
	}
	f.Add(disktest.Word(56, 0))
	f.Fuzz(func(t *testing.T, input []byte) {
		defer alloctest.Watch(t, 32<<20)()
		data := disktest.Patch(data, input)
		m, err := Open(ram.NewBytes(data, false), raw(nil))
		if err != nil {
			return
		}
		buf := make([]byte, 2048)
		size := m.Info().Size
		for _, at := range []uint64{0, 1024, 4096, size / 2 / 512 * 512, size - min(size, 2048)} {
			if at+2048 <= size {
				_ = block.ReadAt(m, buf, at)
				_ = block.WriteAt(m, buf, at)
				_ = block.Do(m, &block.Request{Op: block.Discard, Offset: at, Length: 2048})
				_ = block.Do(m, &block.Request{Op: block.WriteZeroes, Offset: at, Length: 2048})
				_ = block.Sync(m)
			}
		}
		_ = m.Close()
	})
}

// TestDirty opens an image whose refcounts were not written.
func TestDirty(t *testing.T) {
	data := make([]byte, 1<<20)
	below := ram.NewBytes(data, false)
	require.NoError(t, Create(below, New{Size: 256 << 10, ClusterBits: 12}))
	m, err := Open(below, Options{})
	require.NoError(t, err)
	require.NoError(t, block.WriteAt(m, fill(1, 40960), 8192))
	require.NoError(t, m.Close())
	clear(data[m.refs.table[0]:][:m.cluster()])
	data[atIncompatible+7] = featureDirty
	m, err = Open(below, Options{})
	require.NoError(t, err)
	require.Zero(t, data[atIncompatible+7])
	require.NoError(t, block.WriteAt(m, fill(2, 40960), 64<<10))
	got := make([]byte, 40960)
	require.NoError(t, block.ReadAt(m, got, 8192))
	require.Equal(t, fill(1, 40960), got)
	require.NoError(t, m.Close())
	requireSound(t, below, 0)
}

func TestRefusals(t *testing.T) {
	data := make([]byte, 64<<10)
	require.NoError(t, Create(ram.NewBytes(data, false), New{Size: 64 << 10, ClusterBits: 12}))
	for want, change := range map[string]func(b []byte){
		"no qcow2 image":       func(b []byte) { b[0] = 0 },
		"version 4":            func(b []byte) { b[7] = 4 },
		"it is encrypted":      func(b []byte) { b[35] = 2 },
		"3 internal snapshots": func(b []byte) { b[63] = 3 },
		"in an external file":  func(b []byte) { b[79] = 4 },
		"compressed by zstd":   func(b []byte) { b[79] = 8 },
		"extended L2 entries":  func(b []byte) { b[79] = 16 },
		`feature 6, "time travel"`: func(b []byte) {
			b[79] = 64
			copy(b[104:], name(6, "time travel"))
		},
		"marked so": func(b []byte) { b[79] = 2 },
		`needs the backing file "zzz"`: func(b []byte) {
			b[14], b[19] = 2, 3
			copy(b[512:], "zzz")
		},
		"clusters of 2^60":               func(b []byte) { b[23] = 60 },
		"a size of":                      func(b []byte) { b[31] = 1 },
		"an L1 table of 0 entries":       func(b []byte) { clear(b[36:40]) },
		"refcounts of 2^7 bits":          func(b []byte) { b[99] = 7 },
		"more than 2097152 bytes of me":  func(b []byte) { copy(b[56:], fill(0xff, 4)) },
		"a refcount table of 0 clusters": func(b []byte) { clear(b[56:60]) },
		"a header of 4278190184 bytes":   func(b []byte) { b[100] = 0xff },
	} {
		b := bytes.Clone(data)
		change(b)
		_, err := Open(ram.NewBytes(b, false), Options{})
		require.ErrorContains(t, err, want)
	}
}

// name is an extension with the name of an incompatible feature.
func name(bit byte, text string) []byte {
	b := make([]byte, 56)
	binary.BigEndian.PutUint32(b, extNames)
	b[7], b[9] = 48, bit
	copy(b[10:], text)
	return b
}

func TestChainHasAnEnd(t *testing.T) {
	data := make([]byte, 64<<10)
	require.NoError(t, Create(ram.NewBytes(data, false), New{Size: 64 << 10, ClusterBits: 12, Backing: "itself", Format: "qcow2"}))
	_, err := Open(ram.NewBytes(data, false), raw(data))
	require.ErrorContains(t, err, "more than 16 backing files")
}
