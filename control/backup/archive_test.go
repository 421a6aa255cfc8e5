package backup

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// TestPacker: text gets smaller, and noise hardly larger.
func TestPacker(t *testing.T) {
	source, err := os.ReadFile("manifest.go")
	require.NoError(t, err)
	noise := make([]byte, chunkSize)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	mixed := bytes.Clone(noise)
	for at := 0; at < chunkSize; at += 3 * snappyBlock / 2 {
		copy(mixed[at:], source)
		clear(mixed[at+len(source):][:20000])
	}
	p := packer{decoder: newDecoder(1)}
	for _, c := range []struct {
		data []byte
		most int
	}{{source, len(source) / 2}, {noise, chunkSize + 64}, {mixed, chunkSize * 7 / 8}, {bytes.Repeat([]byte{7}, chunkSize), 16 << 10}} {
		frame := p.pack(c.data)
		require.LessOrEqual(t, len(frame), c.most)
		back, err := decoder().DecodeAll(frame, make([]byte, 0, len(c.data)))
		require.NoError(t, err)
		require.True(t, bytes.Equal(c.data, back))
	}
}

// TestArchive writes a disk of two pages, and reads it as a folder and as a Remote.
func TestArchive(t *testing.T) {
	b := New(&v1.Export{Made: someDay, Origin: "office", Definition: v1.Definition{Name: "web"}})
	d, err := NewDisk(v1.ExportDisk{Size: pageSpan + 512}, nil)
	require.NoError(t, err)
	var file bytes.Buffer
	a, err := NewArchive(&file, b)
	require.NoError(t, err)
	w, end, want := a.Writer(&d), uint64(0), map[uint64]string{pageSpan: "last"}
	for i := range uint64(batch + 2) {
		at := 2 * i * chunkSize
		want[at] = fmt.Sprint("chunk ", i/2)
		require.NoError(t, w.Write(end, at-end, []byte(want[at])))
		end = at + uint64(len(want[at]))
	}
	require.NoError(t, w.Write(end, pageSpan-end, append([]byte("last"), make([]byte, 508)...)))
	require.NoError(t, w.Finish())
	b.VM.Disks = []Disk{d}
	require.NoError(t, a.Commit())

	files, names := map[string][]byte{}, []string{}
	for r := tar.NewReader(&file); ; {
		h, err := r.Next()
		if err == io.EOF {
			break
		}
		require.NoError(t, err)
		name := strings.TrimPrefix(h.Name, "web-20260301T020000Z/")
		names = append(names, name)
		files[name], _ = io.ReadAll(r)
	}
	require.Len(t, names, 1+(batch+2)/2+1+2+1, "the label, each chunk once, two pages and the manifest")
	require.Equal(t, "backups/web/20260301T020000Z.json", names[len(names)-1])
	f := newFolder("", newMemory(files))
	require.NoError(t, f.readLabel())
	found, err := f.Find("web")
	require.NoError(t, err)
	require.NoError(t, f.Verifier().Verify(t.Context(), found))

	r, got := NewRemote(func(names []string, got func(int, io.Reader) error) error {
		for i, name := range names {
			if err := got(i, bytes.NewReader(files[name])); err != nil {
				return err
			}
		}
		return nil
	}), map[uint64]string{}
	write := func(at uint64, data []byte) error {
		require.LessOrEqual(t, at+uint64(len(data)), d.Size)
		got[at] = string(bytes.TrimRight(data[:512], "\x00"))
		return nil
	}
	require.NoError(t, r.Copy(&found.VM.Disks[0], write))
	require.Equal(t, want, got)
	files[names[1]] = files[names[2]]
	require.ErrorContains(t, r.Copy(&found.VM.Disks[0], write), names[1]+" has another checksum")
}
