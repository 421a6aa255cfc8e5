package hv

import "ringo/memory"

// Buffered is a Content that buffers one round of a MigrationSource until Flush, so that a frozen VM does
// not wait for a disk. Pieces that do not fit are passed on immediately. That reorders them, which
// is safe because the pieces of one round do not overlap.
type Buffered struct {
	to     Content
	data   []byte
	pieces []func() error
}

// NewBuffered returns a buffer for up to size bytes, in at most one piece per 4 KiB.
func NewBuffered(to Content, size int) *Buffered {
	b := &Buffered{to: to, data: make([]byte, size), pieces: make([]func() error, 0, size/int(memory.Page4K))}
	for i := 0; i < size; i += int(memory.Page4K) {
		b.data[i] = 1 // takes the heap's page faults now, while the VM runs
	}
	b.data = b.data[:0]
	return b
}

// hold calls give with a copy of p at Flush, or with p now if the buffer is full.
func (b *Buffered) hold(p []byte, give func(p []byte) error) error {
	at := len(b.data)
	if len(p) > cap(b.data)-at || len(b.pieces) == cap(b.pieces) {
		return give(p)
	}
	b.data = append(b.data, p...)
	held := b.data[at:]
	b.pieces = append(b.pieces, func() error { return give(held) })
	return nil
}

// Memory implements Content.
func (b *Buffered) Memory(at memory.GPA, p []byte) error {
	return b.hold(p, func(p []byte) error { return b.to.Memory(at, p) })
}

// ZeroMemory implements Content.
func (b *Buffered) ZeroMemory(at memory.GPA, n uint64) error {
	return b.hold(nil, func([]byte) error { return b.to.ZeroMemory(at, n) })
}

// Disk implements Content.
func (b *Buffered) Disk(i int, at uint64, p []byte) error {
	return b.hold(p, func(p []byte) error { return b.to.Disk(i, at, p) })
}

// ZeroDisk implements Content.
func (b *Buffered) ZeroDisk(i int, at, n uint64) error {
	return b.hold(nil, func([]byte) error { return b.to.ZeroDisk(i, at, n) })
}

// Flush passes on the buffered pieces. It is called once, after the round.
func (b *Buffered) Flush() error {
	for _, give := range b.pieces {
		if err := give(); err != nil {
			return err
		}
	}
	return nil
}
