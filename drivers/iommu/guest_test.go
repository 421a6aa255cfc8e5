package iommu

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/internal/passthrough"
)

// TestGuestDomains: a device reaches its own VM's RAM between Attach and detach, and never another's.
func TestGuestDomains(t *testing.T) {
	each(t, func(t *testing.T, s *stand) {
		s.start()
		const size = 4 << 20
		var ram [2][]byte
		var extents [2][]passthrough.Extent
		for i := range ram {
			b, err := s.m.Mem.Alloc(size, 0)
			require.NoError(t, err)
			ram[i] = b.Bytes
			extents[i] = []passthrough.Extent{{Guest: 0x1000, Host: b.Addr + 0x1000, Size: size - 0x2000}, {Guest: 1 << 32, Host: b.Addr, Size: 0x1000}}
		}
		reaches := func(device int, addr uint64) *byte {
			if p := s.access(s.devices[device].Requester(), addr, 1, true); p != nil {
				return &p[0]
			}
			return nil
		}
		blocks := s.m.Mem.Blocks()
		for round := range 3 {
			require.Nil(t, reaches(0, 0x5000), "which a unit in caching mode remembers")
			var detach [2]func() error
			for i := range detach {
				var err error
				detach[i], err = s.system.Attach(s.devices[i:i+1], extents[(i+round)%2], nil)
				require.NoError(t, err)
			}
			for i := range detach {
				own := ram[(i+round)%2]
				for addr, at := range map[uint64]int{0x5000: 0x5000, 0x2f_1234: 0x2f_1234, 1<<32 + 7: 7} {
					require.Same(t, &own[at], reaches(i, addr), "round %d, %#x", round, addr)
				}
				require.Nil(t, reaches(i, size-0x1000))
			}
			require.NoError(t, detach[0]())
			require.Nil(t, reaches(0, 0x5000))
			require.NotNil(t, reaches(1, 0x5000))
			require.NoError(t, detach[1]())
			require.Equal(t, blocks, s.m.Mem.Blocks(), "the tables are freed")
		}
		require.Len(t, s.found.units[0].unused, 2, "and the numbers used again")
	})
}

// TestGuestKeepsReserved: the firmware's memory takes the place of the guest's, inside a large page too.
func TestGuestKeepsReserved(t *testing.T) {
	s := newStand(t, modelCap|1<<34, modelExtended).start()
	b, err := s.m.Mem.Alloc(4<<20, 0)
	require.NoError(t, err)
	ram, kept := []passthrough.Extent{{Host: b.Addr, Size: 4 << 20}}, []passthrough.Range{{Start: 0x201000, Size: 0x2000}, {Start: 0x202000, Size: 0x1000}}
	detach, err := s.system.Attach(s.devices[:1], ram, kept)
	require.NoError(t, err)
	for addr, want := range map[uint64]uint64{0x200000: b.Addr + 0x200000, 0x202000: 0x202000, 0x203000: b.Addr + 0x203000} {
		_, e := s.translate(s.devices[0].Requester(), addr)
		require.Equal(t, want, e&entryAddress, "%#x", addr)
	}
	require.NoError(t, detach())
}

func TestGuestBeyondReach(t *testing.T) {
	s, _ := newAMDStand(t)
	blocks := s.start().m.Mem.Blocks()
	detach, err := s.system.Attach(s.devices[:1], []passthrough.Extent{{Guest: 1<<40 - 0x1000, Size: 0x1000}}, nil)
	require.ErrorContains(t, err, "reaches 1012 GiB")
	require.NoError(t, detach())
	require.Equal(t, blocks, s.m.Mem.Blocks())
}

// TestVirtualFunction: a VF that comes after the start is confined, also on a bus that has no other device.
func TestVirtualFunction(t *testing.T) {
	each(t, func(t *testing.T, s *stand) {
		s.start()
		pf := s.devices[0]
		vf := &pci.Device{Bus: 0x77, Device: 16, PF: pf}
		require.Nil(t, s.access(vf.Requester(), 0x1000, 1, true), "which a unit in caching mode remembers")
		require.NoError(t, s.system.AddVF(vf))
		require.Error(t, s.system.AddVF(vf))
		require.Equal(t, pf.Remapped(), vf.Remapped())
		b, err := s.m.Mem.Alloc(0x1000, 0)
		require.NoError(t, err)
		detach, err := s.system.Attach([]*pci.Device{vf}, []passthrough.Extent{{Guest: 0x1000, Host: b.Addr, Size: 0x1000}}, nil)
		require.NoError(t, err)
		require.Same(t, &b.Bytes[0], &s.access(vf.Requester(), 0x1000, 1, true)[0])
		require.Nil(t, s.access(pf.Requester(), 0x1000, 1, true))
		require.NoError(t, detach())
		require.Nil(t, s.access(vf.Requester(), 0x1000, 1, true))
	})
}
