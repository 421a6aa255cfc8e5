package migrate

import (
	"context"
	"io"
	"sync"
	"time"

	"ringo/hv"
	"ringo/memory"
)

const (
	// MaxConnections is the most that one migration uses for its rounds.
	MaxConnections = 8
	// A batch goes to a connection when it has batchBytes of content or batchChunks chunks.
	batchBytes, batchChunks = 256 << 10, 1024
)

// fanOut spreads the content of each round over several connections, so that several CPUs compress and
// encrypt it, and the links of a bond carry it. No range is sent twice in a round, so its order does not
// matter. A barrier on all connections ends the round.
type fanOut struct {
	Outgoing
	streams []*stream // the first is the migration's own
	extra   []io.Closer

	// Of the round under way:
	full, empty chan *batch
	batch       *batch
	flushed     time.Time
	round       context.Context // ends with the first error
}

// batch is a copy of some chunks.
type batch struct {
	chunks []chunk
	bytes  []byte
}

// chunk is a call of hv.Content. disk is -1 for memory.
type chunk struct {
	disk  int
	at, n uint64
	zero  bool
}

// openFanOut makes do with the connections that it gets.
func openFanOut(ctx context.Context, l *stream, vm Outgoing, o *Options, q question) *fanOut {
	f := &fanOut{Outgoing: vm, streams: []*stream{l}}
	for q.Connection = 1; q.Connection < min(o.Connections, MaxConnections); q.Connection++ {
		c, err := connect(ctx, o.Dial, kindJoin, q)
		if err != nil {
			break
		}
		c.meter = l.meter
		f.streams, f.extra = append(f.streams, c.stream), append(f.extra, c.Closer)
	}
	f.empty = make(chan *batch, len(f.streams)+1)
	for range cap(f.empty) {
		f.empty <- new(batch)
	}
	return f
}

func (f *fanOut) close() {
	for _, c := range f.extra {
		_ = c.Close()
	}
}

// CopyContext implements Outgoing. After an error the connections are of no use.
func (f *fanOut) CopyContext(ctx context.Context, _ hv.Content) (uint64, error) {
	round, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	defer context.AfterFunc(round, f.close)()
	f.round, f.full, f.batch, f.flushed = round, make(chan *batch), <-f.empty, time.Now()
	var senders sync.WaitGroup
	for _, l := range f.streams {
		senders.Go(func() {
			if err := f.send(l); err != nil {
				fail(err)
			}
		})
	}
	n, err := f.Outgoing.CopyContext(ctx, f)
	if err == nil {
		err = f.flush()
	}
	if err != nil {
		fail(err)
	}
	close(f.full)
	senders.Wait()
	if err := context.Cause(round); err != nil {
		return 0, err
	}
	f.empty <- f.batch
	return n, nil
}

// send serves one connection for a round. One that gets nothing to do keeps the destination waiting.
func (f *fanOut) send(l *stream) error {
	idle := time.NewTicker(heartbeatInterval)
	defer idle.Stop()
	for {
		select {
		case <-idle.C:
			if err := l.sendNow(kindAlive); err != nil {
				return err
			}
		case b, ok := <-f.full:
			if f.round.Err() != nil {
				return nil
			}
			if !ok {
				return l.sendNow(kindBarrier, []byte{byte(len(f.streams))})
			}
			if err := b.sendTo(l); err != nil {
				return err
			}
			f.empty <- b
		}
	}
}

func (b *batch) sendTo(to hv.Content) (err error) {
	rest := b.bytes
	for _, c := range b.chunks {
		switch {
		case c.zero && c.disk < 0:
			err = to.ZeroMemory(memory.GPA(c.at), c.n)
		case c.zero:
			err = to.ZeroDisk(c.disk, c.at, c.n)
		case c.disk < 0:
			err, rest = to.Memory(memory.GPA(c.at), rest[:c.n]), rest[c.n:]
		default:
			err, rest = to.Disk(c.disk, c.at, rest[:c.n]), rest[c.n:]
		}
		if err != nil {
			return err
		}
	}
	b.chunks, b.bytes = b.chunks[:0], b.bytes[:0]
	return nil
}

func (f *fanOut) add(c chunk, p []byte) error {
	b := f.batch
	b.chunks, b.bytes = append(b.chunks, c), append(b.bytes, p...)
	if len(b.bytes) < batchBytes && len(b.chunks) < batchChunks && (c.disk < 0 || time.Since(f.flushed) < flushInterval) {
		return nil
	}
	return f.flush()
}

// flush gives the batch to the connection that has waited longest.
func (f *fanOut) flush() error {
	select {
	case f.full <- f.batch:
	case <-f.round.Done():
		return context.Cause(f.round)
	}
	select {
	case f.batch = <-f.empty:
		f.flushed = time.Now()
		return nil
	case <-f.round.Done():
		return context.Cause(f.round)
	}
}

// Memory implements hv.Content.
func (f *fanOut) Memory(at memory.GPA, p []byte) error {
	return f.add(chunk{-1, uint64(at), uint64(len(p)), false}, p)
}

// ZeroMemory implements hv.Content.
func (f *fanOut) ZeroMemory(at memory.GPA, n uint64) error {
	return f.add(chunk{-1, uint64(at), n, true}, nil)
}

// Disk implements hv.Content.
func (f *fanOut) Disk(i int, at uint64, p []byte) error {
	return f.add(chunk{i, at, uint64(len(p)), false}, p)
}

// ZeroDisk implements hv.Content.
func (f *fanOut) ZeroDisk(i int, at, n uint64) error { return f.add(chunk{i, at, n, true}, nil) }
