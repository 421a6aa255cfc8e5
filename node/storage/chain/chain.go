package chain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/node/storage"
	"ringo/storage/block"
	"ringo/storage/pool"
	"ringo/storage/relocate"
)

// Chain describes the copy of a volume. All names are POOL/NAME.
type Chain struct {
	Layer           // the volume itself
	Sector  uint32  `json:"sector"`
	History []Layer `json:"history,omitempty"` // its snapshots, the oldest first
}

// Layer is a volume or one of its snapshots.
type Layer struct {
	From string `json:"from"`
	To   string `json:"to"`
	Size uint64 `json:"size"`
	// Base is the index in History of the snapshot on which this layer is built. The first layer has none.
	Base int `json:"base"`
	// Bytes estimates the data that is read to copy it. It changes while a VM runs.
	Bytes uint64 `json:"bytes"`
}

// SnapshotOf returns the name of a snapshot's copy, which belongs to another volume.
func SnapshotOf(volume, snapshot string) string {
	return volume + snapshot[strings.LastIndex(snapshot, "@"):]
}

// Plan describes how a volume and some of its snapshots are copied. The snapshots are given oldest first.
func Plan(pools *storage.Pools, from, to string, snapshots []string) (*Chain, error) {
	p, _, err := pools.Volume(from)
	if err != nil {
		return nil, err
	}
	all := p.Volumes()
	layer := func(from, to string) Layer {
		i := slices.IndexFunc(all, func(v pool.Info) bool { return v.Name == nameIn(from) })
		if i < 0 {
			err = fmt.Errorf("volume %s: %w", from, pool.ErrAbsent)
			return Layer{}
		}
		return Layer{From: from, To: to, Size: all[i].Size, Bytes: all[i].Used}
	}
	c := &Chain{Layer: layer(from, to), Sector: p.Sector()}
	for _, s := range snapshots {
		c.History = append(c.History, layer(s, SnapshotOf(to, s)))
	}
	for i := 1; i < len(c.History) && err == nil; i++ {
		err = c.chooseBase(p, i)
	}
	if c.Base = len(c.History) - 1; c.Base >= 0 {
		c.Base = c.candidates(len(c.History))[0]
	}
	return c, err
}

// maxCandidates is the most earlier snapshots with which one snapshot is compared.
const maxCandidates = 8

// candidates returns the snapshots on which layer i may be built, the newest first. It avoids snapshots that are larger
// than the layer, since a local or cluster pool of release 0.4 cannot shrink a volume.
func (c *Chain) candidates(i int) (all []int) {
	size := c.Layers()[i].Size
	for b := i - 1; b >= 0 && len(all) < maxCandidates; b-- {
		if c.History[b].Size <= size {
			all = append(all, b)
		}
	}
	if len(all) == 0 {
		return []int{i - 1}
	}
	return all
}

// chooseBase finds the snapshot from which snapshot i differs least. After a revert, that is not the previous snapshot.
func (c *Chain) chooseBase(p storage.Store, i int) error {
	l, least := &c.History[i], ^uint64(0)
	for _, b := range c.candidates(i) {
		changed := uint64(0)
		if err := c.eachChange(p, b, i, func(_, n uint64) error {
			changed += n
			return nil
		}); err != nil {
			return err
		}
		if changed < least {
			l.Base, least = b, changed
		}
	}
	l.Bytes = min(l.Bytes, least)
	return nil
}

func nameIn(full string) string {
	_, name, _ := strings.Cut(full, "/")
	return name
}

// Layers returns the snapshots, and then the volume.
func (c *Chain) Layers() []Layer { return append(slices.Clip(c.History), c.Layer) }

// HistoryBytes estimates the data of the snapshots.
func (c *Chain) HistoryBytes() (n uint64) {
	for _, l := range c.History {
		n += l.Bytes
	}
	return n
}

// Space returns the least space that the copy takes in a pool.
func (c *Chain) Space() uint64 { return max(c.Bytes, c.HistoryBytes()) }

// eachChange calls f for the ranges in which snapshot i may differ from snapshot b.
func (c *Chain) eachChange(p storage.Store, b, i int, f func(at, n uint64) error) error {
	if i == 0 {
		return f(0, c.History[i].Size)
	}
	changes, err := p.Compare(nameIn(c.History[b].From), nameIn(c.History[i].From))
	if err != nil {
		return err
	}
	defer changes.Close()
	for at, n := changes.Next(0); n > 0 && err == nil; at, n = changes.Next(at + n) {
		err = f(at, n)
	}
	return err
}

// Send passes the changes of snapshot i to a sink. Build applies them at the destination.
func (c *Chain) Send(ctx context.Context, pools *storage.Pools, i int, to relocate.Sink) error {
	p, name, err := pools.Volume(c.History[i].From)
	if err != nil {
		return err
	}
	d, err := p.Volume(name)
	if err == nil {
		err = c.eachChange(p, c.History[i].Base, i, func(at, n uint64) error { return relocate.Send(ctx, d, at, n, to) })
		err = errors.Join(err, d.Close())
	}
	if err != nil {
		return fmt.Errorf("snapshot %s: %w", c.History[i].From, err)
	}
	return nil
}

// FirstSize is the size with which the copy is created.
func (c *Chain) FirstSize() uint64 { return c.Layers()[0].Size }

// Build gives the copy its snapshots and its final size. The copy must exist and be empty. fill delivers what Send has
// produced for snapshot i.
//
// The result names the snapshots that were made, even after an error. Afterwards the volume has the content of one of
// them, and Update gives it its own.
func (c *Chain) Build(pools *storage.Pools, fill func(i int, to relocate.Sink) error) (made []string, err error) {
	p, volume, err := pools.Volume(c.To)
	if err != nil {
		return nil, err
	}
	for i, l := range c.Layers() {
		b := l.Base
		if i == 0 {
			b = -1
		} else if b < 0 || b >= i {
			return made, fmt.Errorf("volume %s: its base %d: %w", l.To, b, pool.ErrAbsent)
		}
		if b != i-1 {
			err = p.Revert(pool.Pair{Volume: volume, Snapshot: nameIn(c.History[b].To)})
		}
		if err == nil && b >= 0 && c.History[b].Size != l.Size {
			err = p.ResizeKeeping(volume, l.Size)
		}
		if err != nil || i == len(c.History) {
			break
		}
		if err = c.Update(pools, func(to relocate.Sink) error { return fill(i, to) }); err != nil {
			break
		}
		var capture storage.Capture
		if capture, err = p.Capture(pool.Pair{Volume: volume, Snapshot: nameIn(l.To)}); err == nil {
			err = capture.Commit()
		}
		if err == nil || errors.Is(err, pool.ErrMayExist) {
			made = append(made, l.To)
		}
		if err != nil {
			break
		}
	}
	return made, err
}

// Update writes the data that fill delivers to the copy, wherever the copy differs, and flushes it.
func (c *Chain) Update(pools *storage.Pools, fill func(relocate.Sink) error) error {
	p, name, err := pools.Volume(c.To)
	if err != nil {
		return err
	}
	d, err := p.Volume(name)
	if err != nil {
		return err
	}
	if err = fill(&relocate.Updater{Disk: d}); err == nil {
		err = block.Sync(d)
	}
	if err = errors.Join(err, d.Close()); err != nil {
		return fmt.Errorf("volume %s: %w", c.To, err)
	}
	return nil
}
