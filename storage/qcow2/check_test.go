package qcow2

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

// TestCutFiles cuts images of qemu-img around every boundary of a cluster and of a sector, and
// at each of their first and last bytes. What Check accepts still has all data.
func TestCutFiles(t *testing.T) {
	q := qemu(t)
	data := content(100<<10 + 512)
	copy(data[len(data)-512:], strings.Repeat("the end ", 64))
	q.write("raw", data)
	for _, options := range []string{"-o cluster_size=512", "-o cluster_size=4k,compat=0.10", "-o cluster_size=4k,preallocation=metadata", "-c -o cluster_size=512", "-c -o cluster_size=4k", "-c"} {
		t.Run(options, func(t *testing.T) {
			q.run(append(strings.Fields("convert -f raw -O qcow2 "+options), "raw", "image")...)
			file := q.read("image", 0)
			require.NoError(t, Check(bytes.NewReader(file), uint64(len(file)), CheckOptions{}))
			for n := len(magic); n < len(file); n++ {
				if n > 128 && n < len(file)-600 && (n+1)%512 > 2 {
					continue
				}
				if err := Check(bytes.NewReader(file[:n]), uint64(n), CheckOptions{}); err != nil {
					require.ErrorIs(t, err, ErrIncomplete, "%d of %d bytes", n, len(file))
					continue
				}
				if n%64 != 0 && len(bytes.Trim(file[n:], "\x00")) == 0 {
					continue // only padding is missing
				}
				padded := make([]byte, len(file)+64<<10)
				copy(padded, file[:n])
				m, err := Open(ram.NewBytes(padded, true), Options{})
				require.NoError(t, err)
				got := make([]byte, len(data))
				require.NoError(t, block.ReadAt(m, got, 0))
				require.True(t, bytes.Equal(data, got), "%d of %d bytes", n, len(file))
				require.NoError(t, m.Close())
			}
		})
	}
}

// TestLengthOfAnEmptyImage: its file ends within the cluster of the L1 table.
func TestLengthOfAnEmptyImage(t *testing.T) {
	q := qemu(t)
	q.run("create", "-f", "qcow2", "image", "1G")
	file := q.read("image", 2<<16)
	l1 := binary.BigEndian.Uint64(file[40:])
	require.NoError(t, Check(bytes.NewReader(file), l1+16, CheckOptions{}))
	require.ErrorIs(t, Check(bytes.NewReader(file), l1+15, CheckOptions{}), ErrIncomplete)

	binary.BigEndian.PutUint32(file[36:], 100)
	for i := range uint64(100) {
		binary.BigEndian.PutUint64(file[l1+8*i:], l1+1<<16)
	}
	require.ErrorContains(t, Check(bytes.NewReader(file), uint64(len(file)), CheckOptions{}), "more L2 tables than clusters")
}

// TestDamagedFiles changes single bytes of images of qemu-img. Check refuses what cannot be read.
func TestDamagedFiles(t *testing.T) {
	q := qemu(t)
	q.write("raw", content(64<<10))
	for _, options := range []string{"-o cluster_size=1k", "-c -o cluster_size=4k,compat=0.10"} {
		q.run(append(strings.Fields("convert -f raw -O qcow2 "+options), "raw", "image")...)
		file := q.read("image", 0)
		padded := append(file, make([]byte, 64<<10)...)
		file = padded[:len(file)]
		for at := 0; at < len(file); at += 1 + min(at/128, 1)*tier.Pick(96, 12, 0) {
			for _, bit := range []byte{0x02, 0x40} {
				file[at] ^= bit
				if Check(bytes.NewReader(file), uint64(len(file)), CheckOptions{Inflate: true}) == nil {
					m, err := Open(ram.NewBytes(padded, true), Options{})
					if errors.Is(err, ErrUnsupported) && strings.Contains(err.Error(), "backing file") {
						file[at] ^= bit
						continue
					}
					require.NoError(t, err, "%s: byte %d", options, at)
					require.NoError(t, block.ReadAt(m, make([]byte, min(m.Info().Size, 1<<20)), 0), "%s: byte %d", options, at)
					require.NoError(t, m.Close())
				}
				file[at] ^= bit
			}
		}
	}
}

func TestMisplacedTablesAndClusters(t *testing.T) {
	q := qemu(t)
	q.write("raw", bytes.Repeat([]byte{1}, 128<<10))
	q.run("convert", "-f", "raw", "-O", "qcow2", "raw", "image")
	file := q.read("image", 0)
	follow := func(at uint64) uint64 { return binary.BigEndian.Uint64(file[at:]) & offsetMask }
	for what, entry := range map[string]uint64{"a refcount block": follow(48), "an L2 table": follow(40), "a cluster": follow(follow(40))} {
		for change, want := range map[uint64]error{512: ErrCorrupt, 1 << 30: ErrIncomplete} {
			damaged := bytes.Clone(file)
			binary.BigEndian.PutUint64(damaged[entry:], follow(entry)+change)
			err := Check(bytes.NewReader(damaged), uint64(len(file)), CheckOptions{})
			require.ErrorIs(t, err, want)
			require.ErrorContains(t, err, what)
		}
	}
}
