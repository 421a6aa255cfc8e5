package servertest

import (
	"fmt"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/storage/hostdisk"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// Swap stands for the swap disks of an installation.
type Swap struct{ disks []*faulty.Injector }

// WithSwap gives the nodes that are added so much memory for VMs, and a swap disk. With evict, they
// evict pages at random although they are not short of memory.
func (i *Installation) WithSwap(memory, swap uint64, evict bool) *Swap {
	s := &Swap{}
	i.Settings = "swap: {device: sdb}"
	i.Customize = func(h *node.Host) {
		d, err := ram.NewSparse(swap, nil, h.HV.Frames)
		require.NoError(i.t, err)
		i.t.Cleanup(func() { require.NoError(i.t, d.Close()) })
		h.Memory, h.RandomEviction = memory, evict
		disk := &faulty.Injector{Disk: d}
		s.disks = append(s.disks, disk)
		h.Disks = append(h.Disks, hostdisk.Disk{Name: "sdb", Driver: "ram", Disk: disk})
	}
	return s
}

// DynamicVM is an entry for Installation.More: a VM of 256 MiB with a minimum of 64.
func DynamicVM(name string) string {
	return fmt.Sprintf("  - {name: %s, kernel: talk, memory: 256M, memory-min: 64M}\n", name)
}

// Hold keeps all requests back until release is called.
func (s *Swap) Hold() (release func()) {
	for _, d := range s.disks {
		d.Hold(faulty.All)
	}
	return func() {
		for _, d := range s.disks {
			d.Release()
		}
	}
}
