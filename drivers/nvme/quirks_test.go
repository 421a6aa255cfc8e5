package nvme

import (
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/diskio"
	"ringo/drivers/pci/pcitest"
	"ringo/storage/block"
)

func TestPM1725StartsAndResets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, pcitest.New(), 9)
		binary.LittleEndian.PutUint32(f.f.Config[:], 0xa821_144d)
		f.settle = 2 * time.Second
		c := f.plug()
		require.NoError(t, c.Reset())
		require.NoError(t, c.Disks()[0].Close())
	})
}

// TestDiscardInEverySlot: the fake reads 4 KiB of ranges, and fails for memory that it was not given.
func TestDiscardInEverySlot(t *testing.T) {
	f := newFake(t, pcitest.New(), 9)
	c := f.plug()
	q := c.rings[0]
	for slot := range q.cmds {
		q.Fill(slot, &diskio.Command{Op: block.Discard, Offset: uint64(slot) << 9, Length: 512, Shift: 9})
		require.Zero(t, f.ioCommand(&q.cmds[slot]))
		require.EqualValues(t, 0xdd, f.data[slot<<9])
	}
	require.NoError(t, c.Disks()[0].Close())
}

// After a power loss a large disk rebuilds its tables. CAP.TO says 5 s, and CRTO 20 s.
func TestSlowController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, pcitest.New(), 9)
		f.regs[regCAP+7] = 1 << 3
		f.regs[0x68] = 40
		f.slow = 15 * time.Second
		f.busy = 20 * time.Second
		c, began := f.plug(), time.Now()
		require.NoError(t, c.Disks()[0].Close())
		require.GreaterOrEqual(t, time.Since(began), f.busy, "the shutdown was cut short")
	})
}
