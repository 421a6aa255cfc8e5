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
	for want, log := range map[block.Health][]byte{
		{Wear: 104, MediaErrors: 258}: {5: 104, 160: 2, 161: 1, 511: 0},
		{Temperature: true}:           {2, 511: 0},
		{Failure: "its spare capacity is below the threshold, and its medium has become read-only"}: {9, 511: 0},
	} {
		logs <- log
		got, err := d.Health()
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	require.NoError(t, d.Close())
	_, err = d.Health()
	require.ErrorIs(t, err, block.ErrGone)
	require.Zero(t, m.Mem.Blocks())
}
