package sharedtest

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"ringo/storage/block"
)

// Node is one node's connection to a LUN.
type Node struct {
	lun      *LUN
	key      uint64 // of its last Fence; 0 without one
	fenced   bool
	closed   bool
	onFenced func(error)
}

var _ block.Shared = (*Node)(nil)

// Info implements block.Disk.
func (n *Node) Info() block.Info { return n.lun.medium.Info() }

// Abort implements block.Disk. It gives no request up.
func (n *Node) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk. It knows no holes.
func (n *Node) NextData(at uint64) (start, length uint64) { return block.AllData(n, at) }

// OnResize implements block.Disk. The size is fixed.
func (n *Node) OnResize(func()) {}

// Close implements block.Disk.
func (n *Node) Close() error {
	n.lun.mu.Lock()
	defer n.lun.mu.Unlock()
	n.closed = true
	return nil
}

// refusal returns why the node cannot do an operation, or nil. The LUN is locked.
func (n *Node) refusal(op block.Op) error {
	holds := &n.lun.Holds
	switch {
	case n.closed:
		return block.ErrGone
	case op != block.Read && (n.fenced || holds.Owner != 0 && !slices.Contains(holds.Keys, n.key)):
		return block.ErrFenced
	}
	return nil
}

// Submit implements block.Disk.
func (n *Node) Submit(_ int, batch []*block.Request) {
	l := n.lun
	for _, r := range batch {
		l.mu.Lock()
		err := n.refusal(r.Op)
		stalls := err == nil && r.Op == block.Write && l.stallNext
		if stalls {
			l.stallNext, l.stalled, l.finished = false, r, make(chan struct{})
		} else if err == nil {
			err = l.execute(r)
		}
		l.mu.Unlock()
		if !stalls {
			r.Finish(err, false)
		}
	}
}

// Fence implements block.Shared.
func (n *Node) Fence(ctx context.Context, key uint64, out ...uint64) error {
	if key == 0 || slices.Contains(out, key) {
		return fmt.Errorf("key %#x: want one that is not 0, and not of those who are to lose the disk", key)
	}
	l := n.lun
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.ContainsFunc(l.Holds.Keys, func(k uint64) bool { return k != key && !slices.Contains(out, k) }) {
		return block.ErrFenced
	}
	l.Holds = block.Fences{Owner: key, Keys: []uint64{key}}
	for _, o := range l.nodes {
		if o != n && o.key != 0 && o.key != key {
			o.key, o.fenced = 0, true
			if o.onFenced != nil {
				go o.onFenced(block.ErrFenced)
			}
		}
	}
	if err := l.awaitBackend(ctx); err != nil {
		return err
	}
	if l.Holds.Owner != key {
		return block.ErrFenced
	}
	n.key, n.fenced = key, false
	return nil
}

// awaitBackend waits for the stalled write. It releases the lock meanwhile.
func (l *LUN) awaitBackend(ctx context.Context) error {
	if l.stalled == nil {
		return nil
	}
	var limit <-chan time.Time
	if l.AbortLimit != 0 {
		limit = time.After(l.AbortLimit)
	}
	finished, cut := l.finished, l.cut
	l.mu.Unlock()
	defer l.mu.Lock()
	select {
	case <-finished:
		return nil
	case <-cut:
	case <-limit:
	case <-ctx.Done():
	}
	return block.ErrUnproven
}

// Unfence implements block.Shared.
func (n *Node) Unfence(context.Context) error {
	n.lun.mu.Lock()
	defer n.lun.mu.Unlock()
	if n.key != 0 && n.lun.Holds.Owner == n.key {
		n.lun.Holds = block.Fences{}
	}
	n.key = 0
	return nil
}

// Fences implements block.Shared.
func (n *Node) Fences(context.Context) (block.Fences, error) {
	n.lun.mu.Lock()
	defer n.lun.mu.Unlock()
	return block.Fences{Owner: n.lun.Holds.Owner, Keys: slices.Clone(n.lun.Holds.Keys)}, nil
}

// OnFenced implements block.Shared.
func (n *Node) OnFenced(f func(error)) {
	n.lun.mu.Lock()
	defer n.lun.mu.Unlock()
	n.onFenced = f
	if f != nil && n.fenced {
		go f(block.ErrFenced)
	}
}

// CompareAndWrite implements block.Shared.
func (n *Node) CompareAndWrite(_ context.Context, at uint64, old, new []byte) error {
	l, info := n.lun, n.Info()
	if len(old) != int(info.Sector) || len(new) != len(old) || at%uint64(info.Sector) != 0 || at >= info.Size {
		return block.ErrRange
	}
	if l.Before != nil {
		l.Before()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := n.refusal(block.Write); err != nil {
		return err
	}
	if !bytes.Equal(l.Content[at:][:len(old)], old) {
		return block.ErrMiscompare
	}
	copy(l.Content[at:], new)
	return nil
}
