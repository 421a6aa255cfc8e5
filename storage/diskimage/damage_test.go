package diskimage

import (
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/qcow2"
	"ringo/storage/sparse"
	"ringo/testkit/alloctest"
	"ringo/testkit/tier"
)

func requireVerdict(t testing.TB, err error) {
	t.Helper()
	kinds := []error{ErrIncomplete, ErrCorrupt, ErrUnsupported, qcow2.ErrIncomplete, qcow2.ErrCorrupt, qcow2.ErrUnsupported, qcow2.ErrNoImage}
	require.True(t, slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) }), "%v", err)
}

// TestTruncatedImages are refused, unless they lack only padding.
func TestTruncatedImages(t *testing.T) {
	t.Parallel()
	w := newWorkshop(t)
	d := w.randomDisk(2, 1<<20+3*sector, 3)
	random := rand.New(rand.NewPCG(1, 2))
	for _, v := range variants {
		w.convert(v.options)
		whole := w.file("image")
		for range tier.Pick(4, 12, 1000) {
			n := 1 + random.Uint64N(min(whole.size-1, 1<<random.IntN(25)))
			for _, length := range []uint64{n, whole.size - n, (whole.size - n) / sector * sector} {
				if got, err := readDisk(NewFile(whole, length), v.format); err != nil {
					requireVerdict(t, err)
				} else {
					d.requireEqual(t, got)
				}
			}
		}
	}
}

// FuzzImages overwrites a place in an image of each kind.
func FuzzImages(f *testing.F) {
	w := newWorkshop(f)
	w.randomDisk(3, 256<<10, 1)
	random := rand.New(rand.NewPCG(3, 4))
	var files [][]byte
	for i, v := range variants {
		w.convert(v.options)
		file := w.bytes("image")
		files = append(files, file)
		var used []uint32 // the first words of sectors, where headers and tables are
		for at := 0; at+4 <= len(file); at += 4 {
			if (at < 1024 || at%sector < 32) && le.Uint32(file[at:]) != 0 && le.Uint32(file[at:])&0xf0f0f0f0 != 0 || at < 96 {
				used = append(used, uint32(at))
			}
		}
		for range tier.Pick(10, 30, 2000) {
			f.Add(uint8(i), used[random.IntN(len(used))], [][]byte{{0, 0, 0, 0}, {255, 255, 255, 255}, {byte(random.Uint32())}, {0, 0, 0, 1}}[random.IntN(4)])
		}
	}
	f.Fuzz(func(t *testing.T, which uint8, at uint32, patch []byte) {
		defer alloctest.Watch(t, 2*HeapBytes+4*len(files[int(which)%len(files)]))()
		i := int(which) % len(files)
		file := files[i]
		from := int(at % uint32(len(file)))
		patch = patch[:min(len(patch), len(file)-from)]
		m, err := Open(Join(FileOf(file[:from]), FileOf(patch), FileOf(file[from+len(patch):])), variants[i].format)
		if err == nil {
			r := m.Reader()
			defer r.Close()
			err = sparse.Copy(r, make([]byte, 64<<10), func(uint64, []byte) error { return nil })
		}
		if err != nil {
			requireVerdict(t, err)
		}
	})
}

func sealVHD(b []byte, at int) {
	clear(b[at : at+4])
	sum := uint32(0)
	for _, c := range b {
		sum += uint32(c)
	}
	be.PutUint32(b[at:], ^sum)
}

// openVHDXLog gives both headers a log, which has an entry if it is not empty.
func openVHDXLog(b []byte, empty bool) {
	for _, at := range []int{64 << 10, 128 << 10} {
		h := b[at:][:4096]
		copy(h[48:], "a log identifier")
		clear(h[4:8])
		le.PutUint32(h[4:], crc32.Checksum(h, crc32.MakeTable(crc32.Castagnoli)))
		entry := b[le.Uint64(h[72:])+8192:]
		if !empty {
			copy(entry, "loge")
			copy(entry[32:], h[48:64])
		}
	}
}

func TestRefusalsByName(t *testing.T) {
	t.Parallel()
	w := newWorkshop(t)
	d := w.randomDisk(4, 2<<20, 0)
	const vhd, vhdx, stream = "vpc -o force_size=on", "vhdx -o block_size=1M", "vmdk -o subformat=streamOptimized"
	footer := func(b []byte) []byte { return b[len(b)-sector:] }
	grain := func(b []byte) []byte { return b[le.Uint64(b[64:])*sector:] }
	made := map[string][]byte{}
	for _, c := range []struct {
		format  Format
		options string
		change  func(b []byte)
		says    string // "": the disk is unharmed
	}{
		{VHD, vhd, func(b []byte) {
			footer(b)[63] = 4
			sealVHD(footer(b), 64)
		}, "differencing VHD .*Convert-VHD"},
		{VHD, vhd, func(b []byte) { footer(b)[50]++ }, "checksum of the VHD footer"},
		{VHD, vhd, func(b []byte) { b[sector+20]++ }, "checksum of the VHD's dynamic header"},
		{VHDX, vhdx, func(b []byte) { openVHDXLog(b, false) }, "log to replay.*qemu-img check -r all"},
		{VHDX, vhdx, func(b []byte) { openVHDXLog(b, true) }, ""},
		{VHDX, vhdx, func(b []byte) {
			b[64<<10+66]++
			b[192<<10+20]++
		}, ""},
		{VHDX, vhdx, func(b []byte) {
			b[64<<10+66]++
			b[128<<10+66]++
		}, "no VHDX header has a valid checksum"},
		{VHDX, vhdx, func(b []byte) { b[bytes.Index(b, []byte("metadata"))+64<<10+4] |= 2 }, "differencing VHDX"},
		{VDI, "vdi", func(b []byte) { b[76] = 4 }, "differencing VDI .*clonemedium"},
		{VDI, "vdi", func(b []byte) { b[le.Uint32(b[340:])] = 2 }, "names block 2 of 2"},
		{VMDK, "vmdk", func(b []byte) { b[bytes.Index(b, []byte("parentCID="))+10] = '1' }, "differencing VMDK"},
		{VMDK, "vmdk", func(b []byte) { b[75] = '\n' }, "FTP"},
		{VMDK, stream, func(b []byte) { b[sector] = 0 }, ""}, // no descriptor
		{VMDK, stream, func(b []byte) { grain(b)[0]++ }, "for sector 1, and its table names it for sector 0"},
		{VMDK, stream, func(b []byte) { grain(b)[grainMarkerSize+le.Uint32(grain(b)[8:])-1]++ }, "checksum"},
		{Qcow2, "qcow2 -c -o compression_type=zstd", func(b []byte) { b[5<<16]++ }, "corrupt: the compressed cluster"},
		{Qcow2, "qcow2 -c -o compression_type=zstd", func(b []byte) { b[104] = 2 }, "compression type 2"},
		{Qcow2, "qcow2 -o extended_l2=on", func(b []byte) { b[4<<16+11] = 1 }, "extended L2 entry"},
	} {
		if made[c.options] == nil {
			w.convert(c.options)
			made[c.options] = w.bytes("image")
		}
		file := bytes.Clone(made[c.options])
		c.change(file)
		if c.says == "" {
			d.requireIn(t, FileOf(file), c.format)
			continue
		}
		_, err := readDisk(FileOf(file), c.format)
		requireVerdict(t, err)
		require.Regexp(t, c.says, err.Error())
	}

	w.convert("vmdk -o subformat=twoGbMaxExtentSparse")
	_, err := Open(w.file("image-s001"), VMDK)
	require.ErrorContains(t, err, "one extent of a split VMDK")
	w.run("qemu-img create -f qcow2 -b raw -F raw child")
	_, err = Open(w.file("child"), Qcow2)
	require.ErrorContains(t, err, `"raw", as its backing file`)
}

// TestUnwrittenSectorsOfAVHD read as zeroes, whatever the file has there.
func TestUnwrittenSectorsOfAVHD(t *testing.T) {
	w := newWorkshop(t)
	d := w.randomDisk(5, 1<<20, 0)
	w.convert("vpc -o force_size=on")
	file := w.bytes("image")
	file[be.Uint32(file[be.Uint64(file[sector+16:]):])*sector] &^= 0x80
	delete(d.sectors, 0)
	d.requireIn(t, FileOf(file), VHD)
}

// TestTablesThatOverlap: a small file cannot stand for much work.
func TestTablesThatOverlap(t *testing.T) {
	w := newWorkshop(t)
	w.run("qemu-img create -f qcow2 image 1T")
	file := append(w.bytes("image"), make([]byte, 128<<10)...)
	for i := range uint64(2048) {
		be.PutUint64(file[be.Uint64(file[40:])+8*i:], 4<<16)
	}
	_, err := Open(FileOf(file), Qcow2)
	require.ErrorContains(t, err, "overlap")
}

func TestDescriptors(t *testing.T) {
	a, b := strings.Repeat("a", sector), strings.Repeat("b", sector)
	long := strings.Repeat("é", 100)
	files := Archive{{"a b=c", FileOf([]byte(a + b))}, {long, FileOf([]byte(b))}, {"d-f001.vmdk", FileOf([]byte(a))}}
	read := func(text string) (string, error) {
		f, err := Pack(FileOf([]byte("# Disk DescriptorFile\r\nparentCID = ffffffff\r\n"+text)), func(name string) (File, error) {
			if f, ok := files.Find(name); ok {
				return f, nil
			}
			return File{}, fs.ErrNotExist
		})
		if err != nil {
			return "", err
		}
		m, err := Open(f, VMDK)
		if err != nil {
			return "", err
		}
		r := m.Reader()
		defer r.Close()
		all, err := io.ReadAll(r)
		return string(all), err
	}
	got, err := read("RW 1 FLAT \"a b=c\" 1\r\nRW 1 ZERO\r\nRDONLY 1 VMFS \"" + long + "\"\nRW 1 FLAT \"a b=c\" 0\n\x00\x00")
	require.NoError(t, err)
	require.Equal(t, b+strings.Repeat("\x00", sector)+b+a, got)
	for text, says := range map[string]string{
		``:                              "names no extent",
		`RW 1 FLAT "d-f001.vmdk" 0`:     "ends before its disk database",
		`RW 1 FLAT "a b`:                "has the line",
		`RW 2 FLAT "a b=c" 1`:           "incomplete",
		`RW 1 SPARSE "a b=c"`:           "does not begin as a sparse",
		`RW 1 FLAT "other" 0`:           `"other": file does not exist`,
		`RW 1 FLAT "../a b=c" 0`:        "does not lie beside",
		`RW 1 SESPARSE "a b=c"`:         "differencing",
		`RW 1 VMFSRDM "a b=c"`:          "VMFSRDM",
		`parentFileNameHint="base"`:     "differencing",
		`encryption.keySafe = "vmware"`: "encrypted",

		strings.Repeat("RW 99999999999999 ZERO\n", 400): "more than",
		strings.Repeat("RW 1 ZERO\n", maxExtents+1):     "more than 4000 extents",
	} {
		_, err := read(text)
		require.ErrorContains(t, err, says)
	}
}

// TestHolesOfAFlatExtent are skipped, if the file knows them.
func TestHolesOfAFlatExtent(t *testing.T) {
	const size = 1 << 30
	packed, err := Pack(FileOf([]byte(`RW 2097152 FLAT "a" 0`)), func(string) (File, error) { return NewFile(zeroes{}, size), nil })
	require.NoError(t, err)
	m, err := Open(NewFile(holeBehind{packed, 1 << 20}, packed.size), VMDK)
	require.NoError(t, err)
	r, read := m.Reader(), 0
	defer r.Close()
	require.NoError(t, sparse.Copy(r, make([]byte, 4096), func(_ uint64, data []byte) error {
		read += len(data)
		return nil
	}))
	require.LessOrEqual(t, read, 1<<20)
}

type zeroes struct{}

func (zeroes) ReadAt(p []byte, _ int64) (int, error) {
	clear(p)
	return len(p), nil
}

type holeBehind struct {
	File
	end uint64
}

func (h holeBehind) NextData(at uint64) (start, length uint64) {
	if at < h.end {
		return at, h.end - at
	}
	return h.size, 0
}
