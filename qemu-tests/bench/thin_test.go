package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestThinCosts(t *testing.T) {
	const (
		mark  = "pci_nvme_read cid 1 nsid 1 nlb 3 count 1536 lba 0x1\n"
		write = "pci_nvme_write cid 2 opname 'NVME_NVM_CMD_WRITE' nsid 1 nlb 2048 count 1048576 lba 0x800\n"
		read  = "pci_nvme_read cid 3 nsid 1 nlb 4096 count 2097152 lba 0x1\n"
		clear = "pci_nvme_write cid 4 opname 'NVME_NVM_CMD_WRITE_ZEROES' nsid 1 nlb 8192 count 4194304 lba 0x1000\n"
	)
	rows := []Row{newRow("first-4k-1", unitTicks, 7), newRow("snapshot-4k-32", unitTicks, 8)}
	costs, err := thinCostsOf(rows, write+mark+write+clear+read+mark+write+mark+read+mark)
	require.NoError(t, err)
	require.Equal(t, thinCosts{"first-4k-1": {7, 3, 4}, "snapshot-4k-32": {8, 1, 0}}, costs)
	_, err = thinCostsOf(rows, mark+write+mark)
	require.ErrorContains(t, err, "2 marks for 2 measurements")
}

// Each figure is held against the better of the default peers.
func TestCompareThin(t *testing.T) {
	of := func(ticks, moved float64) thinCosts { return thinCosts{"snapshot-4k-1": {ticks, moved, 0}} }
	rows := compareThin(of(60, 30), map[string]thinCosts{"dm-thin": of(50, 130), "qcow2": of(90, 120), "qcow2-subclusters": of(20, 8)})
	require.Len(t, rows, 8)
	ticks, moved := rows[0], rows[4]
	require.Equal(t, []any{"thin-snapshot-4k-1", 50.0, true}, []any{ticks.Name, *ticks.Must, ticks.Missed})
	require.Equal(t, []any{"thin-snapshot-4k-1-moved", 0.25, false}, []any{moved.Name, *moved.Ratio, moved.Missed})
}
