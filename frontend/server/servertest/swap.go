package servertest

import (
	"fmt"
	"slices"
	"sync"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// Swap stands for the swap disks of an installation.
type Swap struct {
	mu      sync.Mutex // guards what follows
	holding bool
	held    []func()
}

// WithSwap returns the nodes that are added so much memory for VMs, and a swap disk. With evict, they
// evict pages at random although they are not short of memory.
func (i *Installation) WithSwap(memory, swap uint64, evict bool) *Swap {
	s := &Swap{}
	i.Settings = "swap: {device: sdb}"
	i.Customize = func(h *node.Host) {
		d, err := ram.NewSparse(swap, nil, h.HV.Frames)
		require.NoError(i.t, err)
		i.t.Cleanup(func() { require.NoError(i.t, d.Close()) })
		h.Memory, h.RandomEviction = memory, evict
		h.Disks = append(h.Disks, hostdisk.Disk{Name: "sdb", Driver: "ram", Disk: swapDisk{d, s}})
	}
	return s
}

// DynamicVM is an entry for Installation.More: a VM of 256 MiB with a minimum of 64.
func DynamicVM(name string) string {
	return fmt.Sprintf("  - {name: %s, kernel: talk, memory: 256M, memory-min: 64M}\n", name)
}

// Hold keeps all requests back until release is called.
func (s *Swap) Hold() (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.holding = true
	return func() {
		s.mu.Lock()
		held := s.held
		s.holding, s.held = false, nil
		s.mu.Unlock()
		for _, submit := range held {
			submit()
		}
	}
}

type swapDisk struct {
	block.Disk
	swap *Swap
}

func (d swapDisk) Submit(queue int, batch []*block.Request) {
	d.swap.mu.Lock()
	holding := d.swap.holding
	if holding {
		batch := slices.Clone(batch)
		d.swap.held = append(d.swap.held, func() { d.Disk.Submit(queue, batch) })
	}
	d.swap.mu.Unlock()
	if !holding {
		d.Disk.Submit(queue, batch)
	}
}
