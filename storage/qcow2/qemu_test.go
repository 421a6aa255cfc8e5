package qcow2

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

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// tool runs qemu-img in a folder of its own.
type tool struct {
	t   *testing.T
	dir string
}

func qemu(t *testing.T) tool {
	if _, err := exec.LookPath("qemu-img"); err != nil {
		if os.Getenv("RINGO_REQUIRE_QEMU") != "" {
			t.Fatal("qemu-img is not installed; scripts/install.sh brings it")
		}
		t.Skip("qemu-img is not installed")
	}
	return tool{t, t.TempDir()}
}

func (q tool) try(args ...string) (string, error) {
	cmd := exec.Command("qemu-img", args...)
	cmd.Dir = q.dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (q tool) run(args ...string) {
	q.t.Helper()
	out, err := q.try(args...)
	require.NoError(q.t, err, "qemu-img %s\n%s", strings.Join(args, " "), out)
}

func (q tool) write(name string, data []byte) {
	require.NoError(q.t, os.WriteFile(filepath.Join(q.dir, name), data, 0o600))
}

// read returns a file with room behind it, so that the image can grow.
func (q tool) read(name string, room int) []byte {
	data, err := os.ReadFile(filepath.Join(q.dir, name))
	require.NoError(q.t, err)
	return append(data, make([]byte, room+(-len(data)&511))...)
}

// content is a disk with text, noise and holes.
func content(size int) []byte {
	data := make([]byte, size)
	random := rand.New(rand.NewPCG(1, 1))
	for at := 0; at < size; at += 16 << 10 {
		part := data[at:min(at+16<<10, size)]
		switch random.IntN(3) {
		case 0:
			copy(part, bytes.Repeat(fmt.Appendf(nil, "This is block %d. ", at), 1000))
		case 1:
			for i := range part {
				part[i] = byte(random.Uint32())
			}
		}
	}
	return data
}

// change writes, clears and discards at random, in the image and in data.
func change(t *testing.T, m *Image, data []byte) {
	random := rand.New(rand.NewPCG(2, 2))
	for i := range 300 {
		at := random.IntN(len(data)/512) * 512
		part := data[at:min(at+(1+random.IntN(100))*512, len(data))]
		r := &block.Request{Op: block.Write, Offset: uint64(at), Length: uint64(len(part)), Pieces: [][]byte{part}, Unmap: i%2 == 0}
		for j := range part {
			part[j] = byte(i)
		}
		if i%4 == 0 {
			r.Op, r.Pieces = block.WriteZeroes, nil
			clear(part)
		}
		require.NoError(t, block.Do(m, r))
		if i%50 == 0 {
			require.NoError(t, block.Sync(m))
		}
	}
}

// TestImagesOfQEMU reads what qemu-img writes, changes it, and has qemu-img
// check and compare the result.
func TestImagesOfQEMU(t *testing.T) {
	q := qemu(t)
	const size = 3<<20 + 512
	for _, options := range []string{
		"compat=1.1", "compat=0.10", "cluster_size=512", "cluster_size=2M", "lazy_refcounts=on", "preallocation=metadata",
		"refcount_bits=1", "refcount_bits=4", "refcount_bits=8", "refcount_bits=64", "compressed,compat=0.10", "compressed", "compressed,cluster_size=4k",
	} {
		t.Run(options, func(t *testing.T) {
			data := content(size)
			q.write("raw", data)
			args := []string{"convert", "-O", "qcow2", "-f", "raw"}
			options, compressed := strings.CutPrefix(options, "compressed")
			if compressed {
				args = append(args, "-c")
			}
			if options = strings.TrimPrefix(options, ","); options != "" {
				args = append(args, "-o", options)
			}
			q.run(append(args, "raw", "image")...)
			below := ram.NewBytes(q.read("image", 8<<20), false)
			m, err := Open(below, Options{})
			require.NoError(t, err)
			got := make([]byte, size)
			require.NoError(t, block.ReadAt(m, got, 0))
			require.True(t, bytes.Equal(data, got))

			change(t, m, data)
			require.NoError(t, m.Close())
			all := make([]byte, below.Info().Size)
			require.NoError(t, block.ReadAt(below, all, 0))
			q.write("image", all)
			q.write("raw", data)
			q.run("check", "-f", "qcow2", "image")
			q.run("compare", "-f", "raw", "-F", "qcow2", "raw", "image")
		})
	}
}

// TestOwnImages has qemu-img look at what Create makes, over a backing file.
func TestOwnImages(t *testing.T) {
	q := qemu(t)
	base := content(1 << 20)
	q.write("base", base)
	q.run("convert", "-O", "qcow2", "-f", "raw", "-c", "base", "middle")
	below := ram.NewBytes(fill(0xee, 8<<20), false)
	require.NoError(t, Create(below, New{Size: 2 << 20, Backing: "middle", Format: "qcow2"}))
	asked := ""
	m, err := Open(below, Options{Backing: func(name, format string) (block.Disk, error) {
		asked = name + " " + format
		return ram.NewBytes(q.read(name, 0), true), nil
	}})
	require.NoError(t, err)
	require.Equal(t, "middle qcow2", asked)
	data := append(base, make([]byte, 1<<20)...)
	change(t, m, data)
	require.NoError(t, m.Close())
	all := make([]byte, below.Info().Size)
	require.NoError(t, block.ReadAt(below, all, 0))
	q.write("image", all)
	q.write("raw", data)
	q.run("check", "-f", "qcow2", "image")
	q.run("compare", "-f", "raw", "-F", "qcow2", "raw", "image")
}

// TestCutImages has qemu-img check what power cuts leave: clusters may be lost,
// nothing else is wrong.
func TestCutImages(t *testing.T) {
	q := qemu(t)
	below := make([]byte, 1<<20)
	require.NoError(t, Create(ram.NewBytes(below, false), New{Size: 1 << 20, ClusterBits: 12}))
	for cut := 10; cut < 400; cut += 37 {
		d := faulty.New(below, faulty.Options{CutAt: cut, Seed: uint64(cut)})
		m, err := Open(d, Options{})
		require.NoError(t, err)
		for i := range 200 {
			_ = block.WriteAt(m, fill(byte(i), 2048), uint64(i*37%500)*2048)
			if i%5 == 0 {
				_ = block.Do(m, &block.Request{Op: block.Discard, Offset: uint64(i*31%250) * 4096, Length: 8192})
				_ = block.Sync(m)
			}
		}
		q.write("image", d.AfterCut())
		out, err := q.try("check", "-f", "qcow2", "image")
		code := (*exec.ExitError)(nil)
		if err != nil {
			require.ErrorAs(t, err, &code)
			require.Equal(t, 3, code.ExitCode(), "cut at %d: %s", cut, out) // only leaks
		}
	}
}

func TestRefusedImagesOfQEMU(t *testing.T) {
	q := qemu(t)
	for want, args := range map[string][]string{
		"compressed by zstd":   {"create", "-f", "qcow2", "-o", "compression_type=zstd", "image", "1M"},
		"extended L2 entries":  {"create", "-f", "qcow2", "-o", "extended_l2=on", "image", "1M"},
		"in an external file":  {"create", "-f", "qcow2", "-o", "data_file=data", "image", "1M"},
		"1 internal snapshots": nil,
	} {
		if args == nil {
			q.run("create", "-f", "qcow2", "image", "1M")
			args = []string{"snapshot", "-c", "one", "image"}
		}
		q.run(args...)
		_, err := Open(ram.NewBytes(q.read("image", 0), false), Options{})
		require.ErrorContains(t, err, want)
	}
}
