package clusterpool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"ringo/internal/oplock"
	"ringo/storage/catalog"
)

// Freeze prepares all volumes of a paused VM for their handover: afterwards no write is in flight,
// and none begins before Thaw. Thaw is called after an error too.
func Freeze(ctx context.Context, disks []*Disk) error {
	if len(disks) == 0 {
		return nil
	}
	m, vm := disks[0].manager, disks[0].owned.holder.Name
	for _, v := range selectVolumes(m.State(), func(v *catalog.Volume) bool {
		return v.Owner == m.env.Node && v.Holder.Name == vm && (v.Holder.Kind == catalog.HAVM || v.Holder.Kind == catalog.LocalVM)
	}) {
		if !slices.ContainsFunc(disks, func(d *Disk) bool { return d.owned.legs.id == v.ID && d.owned.legs.epoch.Load() == v.Epoch }) {
			return fmt.Errorf("volume %s, which the VM has had before, is not released yet; try again", v.FullName())
		}
	}
	results := make(chan error, len(disks))
	for _, d := range disks {
		if d.handle.Load() == nil {
			return fmt.Errorf("volume %s: its last migration is not complete yet; try again", d.owned.legs.name)
		}
		attempt := d.owned.freezer.begin()
		go func() { results <- d.owned.freeze(ctx, attempt) }()
	}
	var err error
	for range disks {
		select {
		case failed := <-results:
			err = errors.Join(err, failed)
		case <-ctx.Done():
			return fmt.Errorf("its cluster volumes have writes in flight: %w", ctx.Err())
		}
	}
	return err
}

// Thaw lets a volume go on whose VM stays on this node.
func (d *Disk) Thaw() { d.owned.thaw() }

// freezer orders the attempts to freeze an owned volume and their thaws. An attempt may outlast its
// migration, and must then leave the volume running.
type freezer struct {
	running oplock.Mutex // held during an attempt

	mu      sync.Mutex // protects the fields below
	attempt uint64     // the last one; a thaw counts as one
	frozen  bool       // the private pool is
}

func (f *freezer) begin() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.attempt++
	return f.attempt
}

var errThawed = errors.New("the migration has ended meanwhile")

// freeze commits the journal, waits for aborted writes, stores the checksums, flushes, and then holds all further writes.
// Only background work such as a resync can still be writing, and it may stop anywhere, as in a crash.
func (o *owned) freeze(ctx context.Context, attempt uint64) error {
	f, p := &o.freezer, o.content.pool
	f.running.Lock()
	defer f.running.Unlock()
	err := p.Freeze()
	if err == nil {
		o.legs.mirror.Drain()
		if err = o.comeToRest(); err != nil {
			p.Thaw()
		}
	}
	if err == nil {
		f.mu.Lock()
		if f.frozen = f.attempt == attempt; f.frozen {
			o.legs.setFrozen(true)
		} else {
			p.Thaw()
			err = errThawed
		}
		f.mu.Unlock()
	}
	if err == nil {
		err = o.legs.settleWrites(ctx)
	}
	if err == nil && o.hidesUnequal() {
		err = errors.New("a write has failed, and its copies are not equal again yet")
	}
	if err != nil {
		return fmt.Errorf("volume %s: %w", o.legs.name, err)
	}
	return nil
}

func (o *owned) thaw() {
	o.hurried.Store(false)
	f := &o.freezer
	f.mu.Lock()
	defer f.mu.Unlock()
	f.attempt++
	if f.frozen {
		f.frozen = false
		o.legs.setFrozen(false)
		o.content.pool.Thaw()
	}
}
