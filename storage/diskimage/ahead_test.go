package diskimage

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// readSerially is what a Reader yields of an image without holes, by the extents' own open.
func readSerially(m *Image) (disk []byte, err error) {
	err = m.extents(func(e extent) error {
		r, err := e.open()
		if err == nil {
			data, _ := io.ReadAll(io.LimitReader(r, int64(e.length)))
			disk = append(disk, data...)
		}
		return err
	})
	return disk, err
}

// badByte is a file with one byte that cannot be read.
type badByte struct {
	File
	at int64
}

func (f *badByte) ReadAt(p []byte, off int64) (int, error) {
	if off <= f.at && f.at < off+int64(len(p)) {
		return 0, errors.New("medium error")
	}
	return f.File.ReadAt(p, off)
}

// TestReadAheadChangesNoOutcome: the data before a fault arrives, and then the fault's own error.
func TestReadAheadChangesNoOutcome(t *testing.T) {
	t.Parallel()
	w, random := newWorkshop(t), rand.New(rand.NewPCG(5, 6))
	raw := make([]byte, 1<<20+3*sector)
	for i := range raw {
		raw[i] = 1 + byte(random.Uint32()%64)
	}
	require.NoError(t, os.WriteFile(filepath.Join(w.dir, "raw"), raw, 0o600))
	for _, v := range []variant{
		{format: Qcow2, options: "qcow2 -c"},
		{format: Qcow2, options: "qcow2 -c -o cluster_size=2k"},
		{format: Qcow2, options: "qcow2 -c -o cluster_size=512k"}, // too large for a batch
		{format: VMDK, options: "vmdk -o subformat=streamOptimized"},
	} {
		w.convert(v.options)
		sound := w.bytes("image")
		file := &badByte{FileOf(sound), -1}
		m, err := Open(NewFile(file, file.size), v.format)
		require.NoError(t, err)
		read := func() ([]byte, error) {
			r := m.Reader()
			defer r.Close()
			return io.ReadAll(r)
		}
		got, err := read()
		require.NoError(t, err)
		require.True(t, bytes.Equal(raw, got), v.options)

		at := len(sound) - 100_000
		for _, fault := range []badByte{{FileOf(slices.Concat(sound[:at], bytes.Repeat([]byte{0xFF}, 70_000), sound[at+70_000:])), -1}, {FileOf(sound), int64(at)}} {
			*file = fault
			want, wantErr := readSerially(m)
			got, err := read()
			require.True(t, bytes.Equal(want, got), "%s: %d and %d bytes", v.options, len(want), len(got))
			require.Equal(t, wantErr, err, v.options)
			require.True(t, err != nil || v.options == "qcow2 -c -o cluster_size=512k")
		}
	}
}
