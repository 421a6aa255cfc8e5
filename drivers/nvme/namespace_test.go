package nvme

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
)

func TestSkippedNamespaces(t *testing.T) {
	f := newFake(t, pcitest.New(), 12)
	f.edit = func(kind, namespace uint32, t []byte) {
		switch {
		case kind == identifyActive:
			t[4] = 2
			t[8] = 3
			t[12] = 4
			t[16] = 5
		case kind != identifyNamespace:
		case namespace == 2:
			t[128] = 8
		case namespace == 3:
			t[26], t[128+4*17+2] = 1<<5|1, 14 // format 17
		case namespace > 3:
			clear(t)
		}
	}
	err := f.plug().Skipped()
	require.ErrorIs(t, err, pci.ErrPartly)
	require.ErrorContains(t, err, "namespace 2 is not used: its LBA format has 8 bytes of metadata")
	require.ErrorContains(t, err, "namespace 3 is not used: its LBA format has sectors of 2^14 bytes")
	require.NotContains(t, err.Error(), "namespace 4", "an inactive one")
}

// TestPhysicalSector has the sizes in sectors of 512 bytes.
func TestPhysicalSector(t *testing.T) {
	for _, c := range []struct{ npwg, awupf, nawupf, want uint16 }{
		{128, 1, 1, 1}, {128, 8, 1, 8}, {128, 1, 32, 32}, {8, 64, 1, 8}, {128, 3, 1, 1},
	} {
		f := newFake(t, pcitest.New(), 9)
		f.edit = func(kind, _ uint32, t []byte) {
			switch kind {
			case identifyController:
				binary.LittleEndian.PutUint16(t[528:], c.awupf-1)
			case identifyNamespace:
				t[24] = 1<<4 | 1<<1
				binary.LittleEndian.PutUint16(t[36:], c.nawupf-1)
				binary.LittleEndian.PutUint16(t[64:], c.npwg-1)
			}
		}
		ctrl := f.plug()
		require.NoError(t, ctrl.Skipped())
		require.Equal(t, 512*uint32(c.want), ctrl.Disks()[0].Info().Physical, "%+v", c)
	}
}

func TestBadWriteZeroes(t *testing.T) {
	f := newFake(t, pcitest.New(), 9)
	binary.LittleEndian.PutUint32(f.f.Config[:], 0xa822_144d) // Samsung PM1725a
	info := f.plug().Disks()[0].Info()
	require.False(t, info.Zeroes)
	require.True(t, info.Discard)
}
