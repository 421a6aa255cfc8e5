package nodesim

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/storage/block"
)

// bareVM is a VM without a model guest: the test writes to its disks.
type bareVM struct{ *guest }

func (v bareVM) disk(i int) block.Disk { return v.await(10 * latency).vm.Backends().Disk(i) }

func fillDisk(t *testing.T, d block.Disk, from, to uint64, fill byte) {
	t.Helper()
	data := bytes.Repeat([]byte{fill}, 64<<10)
	for at := from; at < to; at += uint64(len(data)) {
		require.NoError(t, block.WriteAt(d, data, at))
	}
	require.NoError(t, block.Sync(d))
}

// countKiB counts the KiB of data by their first byte.
func countKiB(data []byte) map[string]int {
	counts := map[string]int{}
	for part := range slices.Chunk(data, 1<<10) {
		counts[strings.Replace(string(part[:1]), "\x00", "zero", 1)]++
	}
	return counts
}

func readDisk(t *testing.T, d block.Disk) []byte {
	t.Helper()
	data := make([]byte, d.Info().Size)
	for at := 0; at < len(data); at += 64 << 10 {
		require.NoError(t, block.ReadAt(d, data[at:min(at+64<<10, len(data))], uint64(at)))
	}
	return data
}

func (w *world) defineLocal(m *machine, name string, disks ...v1.DefinedDisk) {
	d := definition(name, disks...)
	d.Autostart = false
	w.must(m, http.MethodPost, "/v1/vms", d)
}

func firstDiskOn(t *testing.T, m *machine, name string) block.Disk {
	v, err := m.up.Load().node.VMs.Find(name)
	require.NoError(t, err)
	return v.Backends().Disk(0)
}
