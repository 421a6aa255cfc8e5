package mem

import (
	"errors"
	"fmt"
	"time"

	"ringo/memory"
	"ringo/snapshot"
)

// blocks is the region.
type blocks struct {
	memory *memory.Space
	region memory.Range
	limit  uint64
}

func (b *blocks) plugged() uint64 { return b.memory.Usage().Plugged }

// holds reports whether a range is one or more whole blocks of the region.
func (b *blocks) holds(r memory.Range) bool {
	off := uint64(r.GPA - b.region.GPA)
	return r.Size != 0 && (off|r.Size)%BlockSize == 0 && off < b.region.Size && r.Size <= b.region.Size-off
}

// state reports whether all, none or some blocks of a range are plugged.
func (b *blocks) state(r memory.Range) uint16 {
	first := b.memory.Hotplug().Plugged(r.GPA)
	for off := BlockSize; off < r.Size; off += BlockSize {
		if b.memory.Hotplug().Plugged(r.GPA+memory.GPA(off)) != first {
			return stateMixed
		}
	}
	if first {
		return statePlugged
	}
	return stateUnplugged
}

func (b *blocks) count() uint64 { return b.region.Size / BlockSize }

func (b *blocks) address(block uint64) memory.GPA { return b.region.GPA + memory.GPA(block*BlockSize) }

// Schema implements snapshot.Snapshotter.
func (b *blocks) Schema() snapshot.Schema {
	return snapshot.Schema{Name: "hot-added-memory", Version: 1}
}

// Save writes a bit for each block.
func (b *blocks) Save(e *snapshot.Encoder) error {
	bitmap := make([]uint64, (b.count()+63)/64)
	for i := range b.count() {
		if b.memory.Hotplug().Plugged(b.address(i)) {
			bitmap[i/64] |= 1 << (i % 64)
		}
	}
	e.Uint64("address", uint64(b.region.GPA))
	e.Uint64("limit", b.limit)
	e.Uint64s("plugged", bitmap)
	return e.Err()
}

// Restore plugs exactly the saved blocks. Those whose content has arrived before keep it.
func (b *blocks) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(b.Schema()); err != nil {
		return err
	}
	if address := d.Uint64("address"); d.Err() == nil && address != uint64(b.region.GPA) {
		d.Refuse("address", "%#x, and %#x here", address, uint64(b.region.GPA))
	}
	if limit := d.Uint64("limit"); d.Err() == nil && limit != b.limit {
		d.Refuse("limit", "memory-max was %d MiB above memory, and is %d MiB above it here", limit>>20, b.limit>>20)
	}
	bitmap := make([]uint64, (b.count()+63)/64)
	d.Uint64s("plugged", bitmap)
	if err := d.Done(); err != nil {
		return err
	}
	var total uint64
	_ = b.runs(bitmap, true, func(_ memory.GPA, n uint64) error {
		total += n
		return nil
	})
	if total > b.limit {
		return fmt.Errorf("%w: %d MiB are plugged, and the limit is %d MiB", snapshot.ErrField, total>>20, b.limit>>20)
	}
	if err := errors.Join(b.runs(bitmap, false, b.unplug), b.runs(bitmap, true, b.memory.Hotplug().Plug)); err != nil {
		return fmt.Errorf("%d MiB of hot-added memory: %w", total>>20, err)
	}
	return nil
}

// evictionTime bounds Restore's wait for blocks that are being written to swap.
const evictionTime = 10 * time.Second

// unplug unplugs blocks whose stale content a migration has brought, and the reclaimer may be evicting.
func (b *blocks) unplug(g memory.GPA, n uint64) error {
	for end := time.Now().Add(evictionTime); ; time.Sleep(retryDelay) {
		if err := b.memory.Hotplug().Unplug(g, n); !errors.Is(err, memory.ErrPinned) || time.Now().After(end) {
			return err
		}
	}
}

// runs calls f for each run of blocks whose bits are set, or clear, until it fails.
func (b *blocks) runs(bitmap []uint64, set bool, f func(g memory.GPA, n uint64) error) error {
	for i := uint64(0); i < b.count(); i++ {
		first := i
		for i < b.count() && bitmap[i/64]>>(i%64)&1 != 0 == set {
			i++
		}
		if i == first {
			continue
		}
		if err := f(b.address(first), (i-first)*BlockSize); err != nil {
			return err
		}
	}
	return nil
}
