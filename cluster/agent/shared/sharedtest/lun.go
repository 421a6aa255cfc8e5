package sharedtest

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"ringo/storage/block"
	"ringo/storage/ram"
)

// LUN has 4096 bytes. Content may be changed while the LUN is not in use.
type LUN struct {
	*ram.Bytes
	Content []byte
	Holds   block.Fences
	Before  func() // is called before each comparison; it may be nil

	mu sync.Mutex
}

// New returns a zeroed LUN.
func New() *LUN {
	data := make([]byte, 4096)
	return &LUN{Bytes: ram.NewBytes(data, false), Content: data}
}

// Fence implements block.Shared.
func (l *LUN) Fence(_ context.Context, key uint64, out ...uint64) error {
	for _, k := range l.Holds.Keys {
		if k != key && !slices.Contains(out, k) {
			return block.ErrFenced
		}
	}
	l.Holds = block.Fences{Owner: key, Keys: []uint64{key}}
	return nil
}

// Unfence implements block.Shared.
func (l *LUN) Unfence(context.Context) error { l.Holds = block.Fences{}; return nil }

// Fences implements block.Shared.
func (l *LUN) Fences(context.Context) (block.Fences, error) { return l.Holds, nil }

// OnFenced implements block.Shared.
func (l *LUN) OnFenced(func(error)) {}

// CompareAndWrite implements block.Shared.
func (l *LUN) CompareAndWrite(_ context.Context, at uint64, old, new []byte) error {
	if l.Before != nil {
		l.Before()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !bytes.Equal(l.Content[at:at+uint64(len(old))], old) {
		return block.ErrMiscompare
	}
	copy(l.Content[at:], new)
	return nil
}

// Fill erases the LUN and begins it with data, also while it is in use.
func (l *LUN) Fill(data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.Content)
	copy(l.Content, data)
}

// Submit implements block.Disk.
func (l *LUN) Submit(queue int, batch []*block.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.Bytes.Submit(queue, batch)
}
