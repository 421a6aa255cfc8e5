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
	// readBytes of memory are read at a time, so that they are still in the CPU's cache for the cipher.
	readBytes = 256 << 10
)

// fanOut spreads the content of each round over several connections, so that several CPUs read,
// compress and encrypt it, and the links of a bond carry it. No range is sent twice in a round, so its
// order does not matter. A barrier on all connections ends the round.
type fanOut struct {
	Outgoing
	streams []*stream // the first is the migration's own
	buffers [][]byte  // for reading memory, one for each stream
	extra   []io.Closer
	first   io.Closer // nil if that connection cannot be closed

	// Of the round under way:
	full, empty chan *batch
	batch       *batch
	flushed     time.Time
	round       context.Context // ends with the first error
}

var _ hv.ParallelContent = (*fanOut)(nil)

// batch holds the chunks that go to one connection together, and a copy of the data that has been read already.
type batch struct {
	chunks []chunk
	bytes  []byte
	size   uint64 // of bytes, and of the memory that is still to be read
}

// chunk is a call of hv.ParallelContent. disk is -1 for memory.
type chunk struct {
	disk  int
	at, n uint64
	zero  bool
	from  *hv.RoundReader // of memory that is still to be read
}

// openFanOut opens the further connections. If one cannot be opened, it continues with those that it has.
func openFanOut(ctx context.Context, l *stream, vm Outgoing, o *Options, q question) *fanOut {
	f := &fanOut{Outgoing: vm, streams: []*stream{l}}
	for q.Connection = 1; q.Connection < min(o.Connections, MaxConnections); q.Connection++ {
		c, err := connect(ctx, o.Dial, kindJoin, q)
		if err != nil {
			break
		}
		c.meter = l.meter
		if l.listener != nil {
			go c.discardHeartbeats()
		}
		f.streams, f.extra = append(f.streams, c.stream), append(f.extra, c.Closer)
	}
	for range f.streams {
		f.buffers = append(f.buffers, make([]byte, readBytes))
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

// abort ends all writes. Heartbeats would keep one alive for as long as the destination waits for frames.
func (f *fanOut) abort() {
	f.close()
	if f.first != nil {
		_ = f.first.Close()
	}
}

// CopyContext implements Outgoing. After an error the connections are of no use.
func (f *fanOut) CopyContext(ctx context.Context, _ hv.Content) (uint64, error) {
	round, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	defer context.AfterFunc(round, f.abort)()
	f.round = round
	f.full = make(chan *batch)
	f.batch = <-f.empty
	f.flushed = time.Now()
	var senders sync.WaitGroup
	for i, l := range f.streams {
		senders.Go(func() {
			if err := f.send(l, f.buffers[i]); err != nil {
				fail(err)
			}
		})
	}
	n, err := f.Outgoing.CopyContext(ctx, f)
	if err == nil {
		err = f.drain()
	}
	if err != nil {
		fail(err)
	}
	close(f.full)
	senders.Wait()
	if err := context.Cause(round); err != nil {
		return 0, err
	}
	return n, nil
}

// drain waits until all batches have been sent. Only then may the barriers go: until then a connection
// that has nothing to do stays alive by heartbeats, however long another one waits for swap.
func (f *fanOut) drain() error {
	if err := f.flush(); err != nil {
		return err
	}
	all := []*batch{f.batch}
	for len(all) < cap(f.empty) {
		select {
		case b := <-f.empty:
			all = append(all, b)
		case <-f.round.Done():
			return context.Cause(f.round)
		}
	}
	for _, b := range all {
		f.empty <- b
	}
	return nil
}

// send serves one connection for a round. One that gets nothing to do keeps the destination waiting.
func (f *fanOut) send(l *stream, buf []byte) error {
	l.compressor.beginRound()
	idle := time.NewTicker(heartbeatInterval)
	defer idle.Stop()
	waiting := func() error { // for swap
		select {
		case <-idle.C:
			return l.sendNow(kindAlive)
		default:
			return context.Cause(f.round)
		}
	}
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
			if err := b.sendTo(l, buf, waiting); err != nil {
				return err
			}
			f.empty <- b
		}
	}
}

func (b *batch) sendTo(to hv.Content, buf []byte, waiting func() error) (err error) {
	rest := b.bytes
	for _, c := range b.chunks {
		switch {
		case c.from != nil:
			err = c.from.Copy(to, memory.Range{GPA: memory.GPA(c.at), Size: c.n}, buf, waiting)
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
	b.chunks, b.bytes, b.size = b.chunks[:0], b.bytes[:0], 0
	return nil
}

func (f *fanOut) add(c chunk, p []byte) error {
	b := f.batch
	b.chunks, b.bytes = append(b.chunks, c), append(b.bytes, p...)
	if !c.zero {
		b.size += c.n
	}
	if b.size < batchBytes && len(b.chunks) < batchChunks && (c.disk < 0 || time.Since(f.flushed) < flushInterval) {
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

// QueueMemory implements hv.ParallelContent.
func (f *fanOut) QueueMemory(r memory.Range, from *hv.RoundReader) error {
	return f.add(chunk{disk: -1, at: uint64(r.GPA), n: r.Size, from: from}, nil)
}

// Memory implements hv.Content.
func (f *fanOut) Memory(at memory.GPA, p []byte) error { return f.Disk(-1, uint64(at), p) }

// ZeroMemory implements hv.Content.
func (f *fanOut) ZeroMemory(at memory.GPA, n uint64) error { return f.ZeroDisk(-1, uint64(at), n) }

// Disk implements hv.Content.
func (f *fanOut) Disk(i int, at uint64, p []byte) error {
	return f.add(chunk{disk: i, at: at, n: uint64(len(p))}, p)
}

// ZeroDisk implements hv.Content.
func (f *fanOut) ZeroDisk(i int, at, n uint64) error {
	return f.add(chunk{disk: i, at: at, n: n, zero: true}, nil)
}
