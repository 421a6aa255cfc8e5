package iommu

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
)

// TestPluggedDevicesAreConfined: each successor in a slot reaches only its own memory, and costs no new tables.
func TestPluggedDevicesAreConfined(t *testing.T) {
	each(t, func(t *testing.T, s *stand) {
		s.start()
		at := pci.Address{Bus: 0x40}
		var blocks int
		var last uint64
		for round := range 100 {
			s.m.Plug(at, pcitest.NewFunction(0x144d, 0xa80a, 0x010802))
			all := pci.Scan(s.m)
			d := all[len(all)-1]
			require.Nil(t, s.access(at.Requester(), last, 1, true))
			require.NoError(t, s.system.AddPlugged(d))
			require.Equal(t, s.devices[0].Remapped(), d.Remapped())

			b, err := d.DMA().Alloc(pageBytes, 0)
			require.NoError(t, err)
			require.Same(t, &b.Bytes[0], &s.access(at.Requester(), b.Addr, 1, true)[0])
			require.Nil(t, s.access(s.devices[0].Requester(), b.Addr, 1, true))
			d.DMA().Free(b)
			if round == 0 {
				blocks = s.m.Mem.Blocks()
			}
			require.Equal(t, blocks, s.m.Mem.Blocks())
			last = b.Addr
		}
	})
}
