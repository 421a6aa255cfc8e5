package lvm

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/ram"
	"ringo/testkit/alloctest"
)

const (
	mib  = 1 << 20
	area = 4096 // of descriptions in the image
)

// linear is a disk with 11 extents of 1 MiB, each of which begins with its number. LVM2's
// tools have made the volumes one, of extents 0 to 2 and 5 to 9, and between, of 3 and 4.
func linear(t testing.TB) []byte {
	file, err := os.Open("testdata/linear.img.gz")
	require.NoError(t, err)
	defer file.Close()
	z, err := gzip.NewReader(file)
	require.NoError(t, err)
	data, err := io.ReadAll(z)
	require.NoError(t, err)
	return data
}

// described has another description, at a place in its area.
func described(t testing.TB, disk []byte, at int, change func(string) string) []byte {
	disk = bytes.Clone(disk)
	le := binary.LittleEndian
	h := disk[area:][:headerBytes]
	text := change(string(disk[area+le.Uint64(h[40:]):][:le.Uint64(h[48:])]))
	n := copy(disk[area+at:mib], text)
	copy(disk[area+headerBytes:], text[n:])
	le.PutUint64(h[40:], uint64(at))
	le.PutUint64(h[48:], uint64(len(text)))
	le.PutUint32(h[56:], sum([]byte(text)))
	le.PutUint32(h, sum(h[4:]))
	return disk
}

func TestLinear(t *testing.T) {
	disk := linear(t)
	same := func(s string) string { return s }
	for name, data := range map[string][]byte{
		"as it is":              disk,
		"around the area's end": described(t, disk, mib-area-100, same),
		"the label elsewhere":   append(append(append(make([]byte, 0, len(disk)), make([]byte, 1024)...), disk[512:1024]...), disk[1536:]...),
		"segments in another order": described(t, disk, 4608, func(s string) string {
			return strings.NewReplacer("segment1", "segment2", "segment2", "segment1").Replace(s)
		}),
	} {
		t.Run(name, func(t *testing.T) {
			g, err := Open(ram.NewBytes(data, true))
			require.NoError(t, err)
			require.Equal(t, "vg-a", g.Name)
			require.Len(t, g.Volumes, 2)
			for i, want := range []struct {
				name    string
				extents []int
			}{{"between", []int{3, 4}}, {"one", []int{0, 1, 2, 5, 6, 7, 8, 9}}} {
				v := g.Volumes[i]
				require.Equal(t, want.name, v.Name)
				require.EqualValues(t, len(want.extents)*mib, v.Disk.Info().Size)
				content := make([]byte, v.Disk.Info().Size)
				require.NoError(t, block.ReadAt(v.Disk, content, 0))
				for k, extent := range want.extents {
					require.True(t, bytes.Equal(data[(1+extent)*mib:][:mib], content[k*mib:][:mib]), "extent %d", extent)
				}
				pieces := [][]byte{make([]byte, 700), make([]byte, 2*mib-700)}
				require.NoError(t, block.Do(v.Disk, &block.Request{Offset: 0, Length: 2 * mib, Pieces: pieces}))
				require.True(t, bytes.Equal(content[:2*mib], bytes.Join(pieces, nil)))
				require.ErrorIs(t, block.WriteAt(v.Disk, content[:512], 0), block.ErrReadOnly)
				require.ErrorIs(t, block.ReadAt(v.Disk, content[:512], v.Disk.Info().Size), block.ErrRange)
				require.NoError(t, block.Sync(v.Disk))
			}
		})
	}
}

// TestRefuses: a volume that cannot be read says why, and so does a disk.
func TestRefuses(t *testing.T) {
	disk := linear(t)
	for _, c := range []struct{ old, new, want string }{
		{`type = "striped"`, `type = "thin"`, `it is not linear, but "thin"`},
		{"stripe_count = 1", "stripe_count = 2", "with 2 stripes"},
		{`"pv0", `, `"pv1", `, "parts of it are on other disks"},
		{`"pv0", 5`, `"pv0", 7`, "the disk was cut off"},
		{`"pv0", 5`, `"pv0", 18446744073709551615`, "the disk was cut off"},
		{"extent_count = 5", "extent_count = 9007199254740992", "the disk was cut off"},
		{"start_extent = 3", "start_extent = 4", "is damaged"},
		{"pe_start = 2048", "pe_start = 18446744073709551615", "the disk was cut off"},
		{"segment", "piece", "it has no extents"},
	} {
		g, err := Open(ram.NewBytes(described(t, disk, 4608, func(s string) string { return strings.ReplaceAll(s, c.old, c.new) }), true))
		require.NoError(t, err, c.new)
		require.Nil(t, g.Volumes[1].Disk, c.new)
		require.Contains(t, g.Volumes[1].Why, c.want)
	}
	for want, change := range map[string]func(string) string{
		"describes other disks":  func(s string) string { return strings.ReplaceAll(s, "YdbdkI", "xxxxxx") },
		"names no disks":         func(string) string { return "a = 1" },
		"a text without an end":  func(string) string { return `a = "b\` },
		"too many":               func(string) string { return strings.Repeat("a{", 100) },
		"too many values":        func(string) string { return "a = [" + strings.Repeat("1,", 100_000) },
		"no name":                func(string) string { return "\x1b[2J = 1" },
		"a long one":             func(string) string { return strings.Repeat("a", 200) + " = 1" },
		"a name without a value": func(string) string { return "a b" },
		"no value before \"{\"":  func(string) string { return "a = {" },
	} {
		_, err := Open(ram.NewBytes(described(t, disk, 4608, change), true))
		require.ErrorIs(t, err, ErrDamaged)
		require.ErrorContains(t, err, want)
	}
	for at, want := range map[int]string{512 + 40: "its label", area + 30: "the area at 0x1000", area + 4608: "the description at 0x2200"} {
		bad := bytes.Clone(disk)
		bad[at]++
		_, err := Open(ram.NewBytes(bad, true))
		require.ErrorIs(t, err, ErrDamaged)
		require.ErrorContains(t, err, want)
	}
	for _, none := range [][]byte{make([]byte, 512), make([]byte, mib)} {
		_, err := Open(ram.NewBytes(none, true))
		require.ErrorIs(t, err, ErrNone)
	}
}

// FuzzOpen has any description, with right checksums, and headers that were changed.
func FuzzOpen(f *testing.F) {
	disk := linear(f)
	_ = described(f, disk, 4608, func(s string) string {
		f.Add([]byte{}, s)
		return s
	})
	f.Add(disktest.Word(512+52, 1), "a { b = [1, \"2\"] # c\n}")
	f.Fuzz(func(t *testing.T, patch []byte, text string) {
		defer alloctest.Watch(t, 32<<20+4*len(disk))()
		data := described(t, disk, 4608, func(string) string { return text[:min(len(text), 1<<19)] })
		data = disktest.Patch(data, patch)
		le := binary.LittleEndian
		le.PutUint32(data[512+16:], sum(data[512+20:1024]))
		le.PutUint32(data[area:], sum(data[area+4:area+headerBytes]))
		g, err := Open(ram.NewBytes(data, true))
		if err != nil {
			return
		}
		b := make([]byte, 512)
		for _, v := range g.Volumes {
			if v.Disk != nil {
				require.LessOrEqual(t, v.Disk.Info().Size, uint64(len(data)))
				require.NoError(t, block.ReadAt(v.Disk, b, 0))
				require.NoError(t, block.ReadAt(v.Disk, b, v.Disk.Info().Size-512))
			}
		}
	})
}
