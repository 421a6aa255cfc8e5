package readertest

import (
	"archive/tar"
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/limits"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
	"ringo/storage/qcow2"
	"ringo/storage/sparse"
)

var le, be = binary.LittleEndian, binary.BigEndian

// deflateRatio is the most that deflate reaches.
const deflateRatio = 1032

func convert(format diskimage.Format) func(*testing.T, []byte, int64) (int64, error) {
	return func(_ *testing.T, file []byte, most int64) (n int64, err error) {
		m, err := diskimage.Open(diskimage.FileOf(file), format)
		if err != nil {
			return 0, err
		}
		r := m.Reader()
		defer r.Close()
		err = sparse.Copy(r, make([]byte, 64*kib), func(_ uint64, data []byte) error {
			n += int64(len(data))
			if n > most {
				return fmt.Errorf("stopped after %d bytes", n)
			}
			return nil
		})
		return n, err
	}
}

// qemuImage has qemu-img write a disk of 256 MiB that begins with data.
func qemuImage(t *testing.T, options string, data []byte) []byte {
	raw, image := filepath.Join(t.TempDir(), "raw"), filepath.Join(t.TempDir(), "image")
	require.NoError(t, os.WriteFile(raw, data, 0o600))
	require.NoError(t, os.Truncate(raw, 256*mib))
	run(t, "qemu-img convert -q -f raw -O "+options+" "+raw+" "+image, nil)
	file, err := os.ReadFile(image)
	require.NoError(t, err)
	return file
}

func same(n int) []byte { return bytes.Repeat([]byte("x"), n) }

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func soundImage(options string) func(*testing.T) []byte {
	return func(t *testing.T) []byte { return qemuImage(t, options, same(2*mib)) }
}

// written is an image of qemu-img. Its data is what takes the fewest bytes, and what takes the most.
func written(options string) input {
	return input{name: options, make: func(t *testing.T, _ []byte) []byte {
		return qemuImage(t, options, slices.Concat(same(8*mib), noise(300*kib)))
	}}
}

// cycle fills a table of n entries with its first few.
func cycle(table []byte, entrySize, few, n int) {
	for i := few; i < n; i++ {
		copy(table[i*entrySize:][:entrySize], table[i%few*entrySize:])
	}
}

func repeatedBlock(table func(file []byte) uint64, entrySize, n int) input {
	return input{name: "one block again and again", says: "overlap", make: func(_ *testing.T, b []byte) []byte {
		cycle(b[table(b):], entrySize, 1, n)
		return b
	}}
}

// repeatedClusters is a qcow2 image whose first L2 table names a few clusters again and again.
func repeatedClusters(options string, data func(int) []byte, entrySize, few int) input {
	return input{name: fmt.Sprintf("%s, %d clusters again and again", options, few), says: "overlap", make: func(t *testing.T, _ []byte) []byte {
		b := qemuImage(t, options, data(few*64*kib))
		cycle(b[be.Uint64(b[be.Uint64(b[40:]):])<<8>>8:], entrySize, few, 4096)
		return b
	}}
}

// backedBy gives a qcow2 image a backing file with a format.
func backedBy(b []byte, name, format string) []byte {
	extension := append(be.AppendUint32(be.AppendUint32(nil, 0xe2792aca), uint32(len(format))), format...)
	copy(b[be.Uint32(b[100:]):], append(extension, make([]byte, 16)...))
	be.PutUint64(b[8:], 60*kib)
	be.PutUint32(b[16:], uint32(copy(b[60*kib:], name)))
	return b
}

type member struct {
	name    string
	content []byte
}

func archive(t *testing.T, members ...member) []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, m := range members {
		require.NoError(t, w.WriteHeader(&tar.Header{Name: m.name, Size: int64(len(m.content))}))
		_, err := w.Write(m.content)
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
	return b.Bytes()
}

func packed(t *testing.T, lines string, extents ...member) []byte {
	return archive(t, append([]member{{"descriptor", []byte(lines)}}, extents...)...)
}

// tinyExtent is a compressed VMDK extent of one sector, in a grain of 2 MiB.
func tinyExtent() []byte {
	var grain bytes.Buffer
	z := zlib.NewWriter(&grain)
	_, _ = z.Write(same(512))
	_ = z.Close()
	b := make([]byte, 3*512) // header, directory, table
	copy(b, "KDMV")
	for at, v := range map[int]uint32{4: 3, 8: 3 << 16, 12: 1, 20: 4096, 44: 128, 56: 1, 64: 3, 77: 1, 512: 2, 1024: 3} {
		le.PutUint32(b[at:], v)
	}
	return append(le.AppendUint32(le.AppendUint64(b, 0), uint32(grain.Len())), grain.Bytes()...)
}

func vmdkInputs() []input {
	return slices.Concat(
		[]input{
			written("vmdk"), written("vmdk -o subformat=streamOptimized"),
			repeatedBlock(func(b []byte) uint64 { return 512 * uint64(le.Uint32(b[512*le.Uint64(b[56:]):])) }, 4, 512),
			{name: "one compressed extent again and again", says: "twice", make: func(t *testing.T, _ []byte) []byte {
				return packed(t, strings.Repeat("RW 1 SPARSE \"a\"\n", 600), member{"a", tinyExtent()})
			}},
			{name: "one flat extent again and again", says: "overlap", make: func(t *testing.T, _ []byte) []byte {
				return packed(t, strings.Repeat("RW 2048 FLAT \"a\" 0\n", 600), member{"a", same(mib)})
			}},
			{name: "long headers", says: "512 KiB of headers", make: func(t *testing.T, _ []byte) []byte {
				return archive(t, member{strings.Repeat("a", limits.ArchiveHeader), nil})
			}},
			{name: "a long name of an extent", says: "more than 255 bytes", make: func(t *testing.T, _ []byte) []byte {
				return packed(t, `RW 1 FLAT "`+strings.Repeat("\x01", 100*kib)+`" 0`)
			}},
		},
		around("a name", limits.FileName, func(t *testing.T, n int) []byte {
			name := strings.Repeat("a", n)
			return packed(t, `RW 1 FLAT "`+name+`" 0`, member{name, same(512)})
		}, "more than 255 bytes"),
		around("a descriptor", limits.VMDKDescriptor, func(t *testing.T, n int) []byte {
			return packed(t, "RW 1 ZERO"+strings.Repeat("\n", n-9))
		}, "the limit is 1048576"),
		around("extents", limits.VMDKExtents, func(t *testing.T, n int) []byte {
			var lines strings.Builder
			var extents []member
			for i, extent := 0, tinyExtent(); i < n; i++ {
				fmt.Fprintf(&lines, "RW 1 SPARSE \"%d\"\n", i)
				extents = append(extents, member{fmt.Sprint(i), extent})
			}
			return packed(t, lines.String(), extents...)
		}, "more than 4001 members"),
	)
}

func imageReaders() []reader {
	image := func(format diskimage.Format, options string, ratio int64, inputs ...input) reader {
		return reader{
			name: string(format), packages: []string{"storage/diskimage", "storage/inflate"}, read: convert(format), sound: soundImage(options),
			fixed: 2 * diskimage.HeapBytes, perByte: 4, ratio: ratio, inputs: inputs,
		}
	}
	const zstd = "qcow2 -c -o compression_type=zstd"
	longBacking := func(format string) input {
		return input{name: "a backing file with long names", says: "backing file", make: func(_ *testing.T, b []byte) []byte {
			return backedBy(b, strings.Repeat("\x01", 200), format)
		}}
	}
	return []reader{
		image(diskimage.Qcow2, "qcow2", deflateRatio,
			written("qcow2 -c"), written(zstd), written("qcow2 -o extended_l2=on"), written("qcow2 -c -o cluster_size=512").long(),
			written("qcow2 -c -o cluster_size=2M").long(), written(zstd+",cluster_size=2M").long(), written("qcow2 -o preallocation=metadata").long(),
			repeatedClusters("qcow2", same, 8, 1), repeatedClusters("qcow2 -o extended_l2=on", same, 16, 2),
			repeatedClusters("qcow2 -c", same, 8, 1), repeatedClusters("qcow2 -c", noise, 8, 3), repeatedClusters(zstd, same, 8, 5),
			longBacking("raw")),
		image(diskimage.VMDK, "vmdk", deflateRatio, vmdkInputs()...),
		image(diskimage.VHD, "vpc -o force_size=on", 1, repeatedBlock(func(b []byte) uint64 { return be.Uint64(b[512+16:]) }, 4, 128)),
		image(diskimage.VHDX, "vhdx -o block_size=1M,block_state_zero=on", 1, repeatedBlock(func([]byte) uint64 { return 2 * mib }, 8, 256)),
		image(diskimage.VDI, "vdi", 1, repeatedBlock(func(b []byte) uint64 { return uint64(le.Uint32(b[340:])) }, 4, 256)),
		{
			name: "qcow2 for a volume", packages: []string{"storage/qcow2"}, sound: soundImage("qcow2"), fixed: 4 * mib, perByte: 2,
			read: func(_ *testing.T, file []byte, _ int64) (int64, error) {
				return 0, imagefile.CheckVolume(bytes.NewReader(file), uint64(len(file)))
			},
			inputs: []input{written("qcow2 -c"), repeatedClusters("qcow2", same, 8, 1)},
		},
		{
			name: "qcow2 in a bundle", packages: []string{"storage/qcow2"}, sound: soundImage("qcow2 -c"), fixed: 8 * mib, perByte: 4,
			read: func(_ *testing.T, file []byte, _ int64) (int64, error) {
				return 0, qcow2.Check(bytes.NewReader(file), uint64(len(file)), qcow2.CheckOptions{
					Inflate: true, Passed: map[*byte]bool{}, Backing: func(string) ([]byte, error) { return file, nil },
				})
			},
			inputs: []input{
				longBacking(strings.Repeat("f", 50*kib)),
				{name: "its own backing file", says: "more than 16 backing files", make: func(_ *testing.T, b []byte) []byte { return backedBy(b, "a", "qcow2") }},
			},
		},
	}
}
