package qcow2

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/ram"
)

// TestCutFiles cuts images of qemu-img around every boundary of a cluster and of a sector, and
// at each of their first and last bytes. What CheckLength accepts still has all data.
func TestCutFiles(t *testing.T) {
	q := qemu(t)
	data := content(100<<10 + 512)
	copy(data[len(data)-512:], strings.Repeat("the end ", 64))
	q.write("raw", data)
	for _, options := range []string{"-o cluster_size=512", "-o cluster_size=4k,compat=0.10", "-o cluster_size=4k,preallocation=metadata", "-c -o cluster_size=512", "-c -o cluster_size=4k", "-c"} {
		t.Run(options, func(t *testing.T) {
			q.run(append(strings.Fields("convert -f raw -O qcow2 "+options), "raw", "image")...)
			file := q.read("image", 0)
			require.NoError(t, CheckLength(bytes.NewReader(file), uint64(len(file))))
			for n := len(magic); n < len(file); n++ {
				if n > 128 && n < len(file)-600 && (n+1)%512 > 2 {
					continue
				}
				if err := CheckLength(bytes.NewReader(file[:n]), uint64(n)); err != nil {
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
	require.NoError(t, CheckLength(bytes.NewReader(file), l1+16))
	require.ErrorIs(t, CheckLength(bytes.NewReader(file), l1+15), ErrIncomplete)

	binary.BigEndian.PutUint32(file[36:], 100)
	for i := range uint64(100) {
		binary.BigEndian.PutUint64(file[l1+8*i:], l1+1<<16)
	}
	require.ErrorContains(t, CheckLength(bytes.NewReader(file), uint64(len(file))), "more L2 tables than clusters")
}
