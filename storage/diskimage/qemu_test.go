package diskimage

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/sparse"
	"ringo/testkit/tier"
)

// workshop is a folder in which qemu-img makes images.
type workshop struct {
	testing.TB
	dir string
}

func newWorkshop(t testing.TB) workshop {
	if _, err := exec.LookPath("qemu-img"); err != nil {
		tier.Missing(t, "qemu-img is not installed")
	}
	return workshop{t, t.TempDir()}
}

func (w workshop) run(command string, more ...string) {
	w.Helper()
	words := append(strings.Fields(command), more...)
	c := exec.Command(words[0], words[1:]...)
	c.Dir = w.dir
	out, err := c.CombinedOutput()
	require.NoError(w, err, "%s: %s", command, out)
}

func (w workshop) open(name string) (File, error) {
	f, err := os.Open(filepath.Join(w.dir, name))
	if err != nil {
		return File{}, err
	}
	w.Cleanup(func() { f.Close() })
	info, err := f.Stat()
	return NewFile(f, uint64(info.Size())), err
}

// file gives an image as an upload has it.
func (w workshop) file(name string) File {
	f, err := w.open(name)
	require.NoError(w, err)
	if head, _ := f.read("", 0, 6); string(head) == "# Disk" {
		f, err = Pack(f, w.open)
		require.NoError(w, err)
	}
	return f
}

func (w workshop) bytes(name string) []byte {
	f := w.file(name)
	b, err := f.read("", 0, f.size)
	require.NoError(w, err)
	return b
}

// disk is the content of a disk: its sectors that are not all zeroes, by offset.
type disk struct {
	size    uint64
	sectors map[uint64]string
}

// randomDisk writes the file "raw", with data at both ends and in islands between them.
func (w workshop) randomDisk(seed, size uint64, islands int) disk {
	random, d := rand.New(rand.NewPCG(seed, size)), disk{size, map[uint64]string{}}
	f, err := os.Create(filepath.Join(w.dir, "raw"))
	require.NoError(w, err)
	defer f.Close()
	put := func(at, n uint64) {
		b := make([]byte, min(n, size-at))
		for i := range b {
			b[i] = 1 + byte(random.Uint32()&7) // it can be compressed
		}
		_, err := f.WriteAt(b, int64(at))
		require.NoError(w, err)
		d.add(at, b)
	}
	put(0, sector)
	put(size-sector, sector)
	for range islands {
		put(random.Uint64N(size/sector)*sector, (1+random.Uint64N(1<<random.IntN(9)))*sector)
	}
	return d
}

func (d disk) add(at uint64, b []byte) {
	for zero := make([]byte, sector); len(b) > 0; b, at = b[min(len(b), sector):], at+sector {
		if s := b[:min(len(b), sector)]; !bytes.Equal(s, zero) {
			d.sectors[at] = string(s)
		}
	}
}

// readDisk reads an image as a pool does.
func readDisk(f File, format Format) (disk, error) {
	m, err := Open(f, format)
	if err != nil {
		return disk{}, err
	}
	r, d := m.Reader(), disk{sectors: map[uint64]string{}}
	defer r.Close()
	err = sparse.Copy(r, make([]byte, 24<<10), func(zeroes uint64, data []byte) error {
		d.add(d.size+zeroes, data)
		d.size += zeroes + uint64(len(data))
		return nil
	})
	if err == nil && d.size != m.Size {
		panic(fmt.Sprint("read ", d.size, " bytes of ", m.Size))
	}
	return d, err
}

func (d disk) requireIn(t testing.TB, f File, format Format) {
	t.Helper()
	got, err := readDisk(f, format)
	require.NoError(t, err)
	d.requireEqual(t, got)
}

func (d disk) requireEqual(t testing.TB, got disk) {
	t.Helper()
	require.Equal(t, d.size, got.size)
	require.Equal(t, len(d.sectors), len(got.sectors))
	for at, s := range d.sectors {
		if got.sectors[at] != s {
			t.Fatalf("the sector at byte %d differs", at)
		}
	}
}

// variant is a way of qemu-img to write an image.
type variant struct {
	format  Format
	options string
	large   bool // a large empty disk takes no time
}

var variants = []variant{
	{VMDK, "vmdk", true},
	{VMDK, "vmdk -o subformat=streamOptimized", true},
	{VMDK, "vmdk -o subformat=twoGbMaxExtentSparse", true},
	{VMDK, "vmdk -o subformat=monolithicFlat", false},
	{VMDK, "vmdk -o subformat=twoGbMaxExtentFlat", false},
	{VHD, "vpc -o force_size=on", true},
	{VHD, "vpc -o force_size=on,subformat=fixed", false},
	{VHDX, "vhdx -o block_size=1M,block_state_zero=on", true},
	{VHDX, "vhdx -o block_size=2M,subformat=fixed", false},
	{VDI, "vdi", true},
	{VDI, "vdi -o static=on", false},
	{Qcow2, "qcow2 -o compat=0.10,cluster_size=512", false},
	{Qcow2, "qcow2 -c", true},
	{Qcow2, "qcow2 -c -o compression_type=zstd", true},
	{Qcow2, "qcow2 -c -o compression_type=zstd,cluster_size=2M", false},
	{Qcow2, "qcow2 -o extended_l2=on,cluster_size=16k", true},
	{Qcow2, "qcow2 -c -o extended_l2=on,compression_type=zstd", false},
}

func (w workshop) convert(options string) {
	w.run("qemu-img convert -f raw -O " + options + " raw image")
}

func TestRandomImages(t *testing.T) {
	t.Parallel()
	for seed := range tier.Pick[uint64](1, 2, 50) {
		w := newWorkshop(t)
		d := w.randomDisk(seed, 3<<20+rand.New(rand.NewPCG(seed, 0)).Uint64N(8192)*sector, 12)
		for _, v := range variants {
			t.Run(fmt.Sprint(seed, v.options), func(t *testing.T) {
				w := workshop{t, w.dir}
				w.convert(v.options)
				d.requireIn(t, w.file("image"), v.format)
			})
		}
	}
}

// TestLargeImages have several extents of a VMDK, chunks of a VHDX, and tables of any format.
func TestLargeImages(t *testing.T) {
	t.Parallel()
	w := newWorkshop(t)
	d := w.randomDisk(1, 4<<30+70<<20+sector, 6)
	for _, v := range variants {
		if v.large {
			t.Run(v.options, func(t *testing.T) {
				w := workshop{t, w.dir}
				w.convert(v.options)
				d.requireIn(t, w.file("image"), v.format)
			})
		}
	}
}

// TestZeroedRanges: the file still has the data of what was zeroed in its tables.
func TestZeroedRanges(t *testing.T) {
	t.Parallel()
	for options, format := range map[string]Format{"vmdk -o zeroed_grain=on": VMDK, "qcow2": Qcow2, "qcow2 -o extended_l2=on": Qcow2} {
		w := newWorkshop(t)
		w.run("qemu-img create -f " + options + " image 1M")
		w.run("qemu-io image", "-c", "write -P 7 0 256k", "-c", "write -z 64k 64k", "-c", "write -z 130k 4k", "-c", "write -P 9 514k 2k")
		w.run("qemu-img convert -O raw image raw")
		d := disk{1 << 20, map[uint64]string{}}
		d.add(0, w.bytes("raw"))
		d.requireIn(t, w.file("image"), format)
	}
}

// withFooter rewrites a stream of qemu-img as VMware and VirtualBox write theirs.
func withFooter(stream []byte) []byte {
	file := bytes.Clone(stream)
	file = append(file, make([]byte, -uint(len(file))%sector)...)
	end := make([]byte, 3*sector)
	end[0], end[12] = 1, 3
	copy(end[sector:], file[:sector])
	le.PutUint64(file[56:], 1<<64-1)
	return append(file, end...)
}

func TestStreamWithAFooter(t *testing.T) {
	t.Parallel()
	w := newWorkshop(t)
	d := w.randomDisk(1, 1<<20, 3)
	w.convert("vmdk -o subformat=streamOptimized")
	file := withFooter(w.bytes("image"))
	require.NoError(t, os.WriteFile(filepath.Join(w.dir, "image"), file, 0o600))
	w.run("qemu-img compare image raw")
	d.requireIn(t, FileOf(file), VMDK)
	for _, cut := range []int{1, sector, 2 * sector, 3 * sector} {
		_, err := Open(FileOf(file[:len(file)-cut]), VMDK)
		require.ErrorIs(t, err, ErrIncomplete)
	}
}
