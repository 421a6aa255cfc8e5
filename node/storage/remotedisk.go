package storage

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"ringo/storage/block"
)

// remoteBuffer is how many bytes are read in one call.
const remoteBuffer = 256 << 10

// remoteReader reads from a server. It is used by one goroutine at a time.
type remoteReader interface {
	// ReadAt fills p. It returns soon after ctx has ended.
	ReadAt(ctx context.Context, p []byte, at uint64) error
	Close()
}

// remoteDisk is a read-only disk on a backup target or a share. It connects at the first read, so a server that is
// gone keeps no VM from starting, migrating or failing over. It serves one request at a time.
type remoteDisk struct {
	name  string
	info  block.Info
	open  func(context.Context) (remoteReader, error)
	life  context.Context
	end   context.CancelFunc
	wake  chan struct{}
	ended chan struct{}

	mu      sync.Mutex
	queue   []*block.Request   // the first one is being served
	abandon context.CancelFunc // cancels the read for the first request
}

func newRemoteDisk(name string, size uint64, sector uint32, open func(context.Context) (remoteReader, error)) *remoteDisk {
	k := &remoteDisk{name: name, open: open, wake: make(chan struct{}, 1), ended: make(chan struct{})}
	k.info = block.Info{Size: size, Sector: sector, Physical: sector, Queues: 1, ReadOnly: true}
	k.life, k.end = context.WithCancel(context.Background())
	go k.serve()
	return k
}

// Info implements block.Disk.
func (k *remoteDisk) Info() block.Info { return k.info }

// Submit implements block.Disk.
func (k *remoteDisk) Submit(_ int, batch []*block.Request) {
	info := k.Info()
	for _, r := range batch {
		err := info.Check(r)
		if err == nil && r.Op == block.Read {
			if k.enqueue(r) {
				continue
			}
			err = block.ErrGone
		}
		r.Finish(err, false)
	}
}

func (k *remoteDisk) enqueue(r *block.Request) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.life.Err() != nil {
		return false
	}
	k.queue = append(k.queue, r)
	select {
	case k.wake <- struct{}{}:
	default:
	}
	return true
}

// Abort implements block.Disk.
func (k *remoteDisk) Abort(mine func(*block.Request) bool) {
	var aborted []*block.Request
	k.mu.Lock()
	if len(k.queue) > 0 && k.abandon != nil && mine(k.queue[0]) {
		k.abandon()
	}
	k.queue = slices.DeleteFunc(k.queue, func(r *block.Request) bool {
		if !mine(r) {
			return false
		}
		aborted = append(aborted, r)
		return true
	})
	k.mu.Unlock()
	for _, r := range aborted {
		r.Finish(block.ErrAborted, false)
	}
}

// NextData implements block.Disk. It knows no holes.
func (k *remoteDisk) NextData(at uint64) (start, length uint64) { return block.AllData(k, at) }

// OnResize implements block.Disk. The size is fixed.
func (k *remoteDisk) OnResize(func()) {}

// Close implements block.Disk.
func (k *remoteDisk) Close() error {
	k.end()
	k.Abort(func(*block.Request) bool { return true })
	<-k.ended
	return nil
}

func (k *remoteDisk) serve() {
	defer close(k.ended)
	var reader remoteReader
	var buffer []byte
	for k.life.Err() == nil {
		ctx, r, at, length := k.next()
		if r == nil {
			select {
			case <-k.wake:
			case <-k.life.Done():
			}
			continue
		}
		var err error
		if reader == nil {
			reader, err = k.open(ctx)
			buffer = make([]byte, remoteBuffer)
		}
		for done := uint64(0); done < length && err == nil; done += remoteBuffer {
			part := buffer[:min(remoteBuffer, length-done)]
			if err = reader.ReadAt(ctx, part, at+done); err == nil {
				k.whileServed(ctx, func() { scatter(r.Pieces, done, part) })
			}
		}
		if err != nil && ctx.Err() == nil && reader != nil { // reconnect, since the server's settings may have changed
			reader.Close()
			reader = nil
		}
		k.finish(ctx, r, err)
	}
	if reader != nil {
		reader.Close()
	}
}

// next begins to serve the first request. ctx ends when that request is aborted.
func (k *remoteDisk) next() (ctx context.Context, r *block.Request, at, length uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.queue) == 0 {
		return nil, nil, 0, 0
	}
	ctx, k.abandon = context.WithCancel(k.life)
	return ctx, k.queue[0], k.queue[0].Offset, k.queue[0].Length
}

// whileServed calls f unless the request of ctx was aborted.
func (k *remoteDisk) whileServed(ctx context.Context, f func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if ctx.Err() == nil {
		f()
	}
}

func (k *remoteDisk) finish(ctx context.Context, r *block.Request, err error) {
	served := false
	k.whileServed(ctx, func() {
		k.abandon()
		served, k.queue, k.abandon = true, k.queue[1:], nil
	})
	if err != nil {
		err = fmt.Errorf("%w: %s: %w", block.ErrMedium, k.name, err)
	}
	if served {
		r.Finish(err, false)
	}
}

// scatter copies data into pieces, starting at the given offset within them.
func scatter(pieces [][]byte, at uint64, data []byte) {
	for _, p := range pieces {
		skip := min(at, uint64(len(p)))
		at, data = at-skip, data[copy(p[skip:], data):]
	}
}
