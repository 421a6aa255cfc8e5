package nvme

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci/pcitest"
	"ringo/storage/block"
)

func TestHealth(t *testing.T) {
	m := pcitest.New()
	f := newFake(t, m, 9)
	logs := make(chan []byte, 1)
	f.more = func(c *command) status {
		if c.op&0xff != 2 || c.namespace != 0xffffffff || c.dword[0] != 0x7f0002 || len(logs) == 0 {
			return 2 | doNotRetry
		}
		copy(m.Mem.At(c.prp[0], 512), <-logs)
		return 0
	}
	d := f.plug().Disks()[0]
	_, err := d.Health()
	require.ErrorIs(t, err, block.ErrUnsupported)
	for want, log := range map[*block.Health][]byte{
		{Wear: 104, MediaErrors: 258}: {5: 104, 160: 2, 161: 1, 511: 0},
		{Temperature: true}:           {2, 511: 0},
		{Failure: "its spare capacity is below the threshold, and its medium has become read-only"}: {9, 511: 0},
	} {
		logs <- log
		got, err := d.Health()
		require.NoError(t, err)
		got.Attributes = nil
		require.Equal(t, *want, got)
	}
	logs <- []byte{1: 0x3a, 2: 1, 3: 98, 4: 10, 5: 7, 32: 2, 48: 3, 112: 40, 128: 0x10, 129: 0x27, 144: 5, 160: 1, 176: 6, 192: 8, 196: 1, 511: 0}
	h, err := d.Health()
	require.NoError(t, err)
	values := map[string]uint64{}
	for _, a := range h.Attributes {
		values[a.Name] = a.Value
	}
	require.Equal(t, map[string]uint64{
		"temperature-celsius": 41, "available-spare-percent": 98, "spare-threshold-percent": 10, "wear-percent": 7, "read-bytes": 1_024_000,
		"written-bytes": 1_536_000, "power-cycles": 40, "power-on-hours": 10_000, "unsafe-shutdowns": 5, "media-errors": 1, "error-log-entries": 6,
		"overheated-minutes": 9,
	}, values)
	require.NoError(t, d.Close())
	_, err = d.Health()
	require.ErrorIs(t, err, block.ErrGone)
	require.Zero(t, m.Mem.Blocks())
}
