package repository

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"ringo/control/backup"
)

const (
	// randomRequests is how many requests a RandomReader has in flight. It exceeds what one bulk copy uses, so that
	// a small read finds a free connection.
	randomRequests = 12
	// sharedChunkBytes and sharedPageBytes bound the caches of a RandomReader.
	sharedChunkBytes = 12 << 20
	sharedPageBytes  = 4 << 20
)

// RandomReader reads any ranges of the disks of one backup, for many goroutines at once. Unlike Reader it reads nothing
// ahead, and each read has its own context. It takes up to ReaderHeap, and needs no Close.
type RandomReader struct {
	fetcher *fetcher
	pages   flightCache[backup.Sum, *page]
	// chunks has only those that a read has used in part. An incremental backup gathers scattered changes into one
	// chunk, which the reads of the neighboring ranges then need too.
	chunks flightCache[chunk, []byte]
}

// RandomReader opens the disks of a backup.
func (r *Repository) RandomReader(b *backup.Backup) (*RandomReader, error) {
	n, err := r.namespace(b.Name)
	if err != nil {
		return nil, err
	}
	reader := &RandomReader{fetcher: newFetcherOf(n, randomRequests)}
	reader.pages.limit = sharedPageBytes
	reader.chunks.limit = sharedChunkBytes
	return reader, nil
}

func (r *RandomReader) pageAt(ctx context.Context, d *backup.Disk, at uint64) (*page, error) {
	entry := d.Index[at/pageSpan]
	for {
		f, leads := r.pages.join(entry)
		if leads {
			return r.loadPage(ctx, f)
		}
		if p, ok := f.await(ctx); ok || ctx.Err() != nil {
			return p, ctx.Err()
		}
	}
}

func (r *RandomReader) loadPage(ctx context.Context, f *flight[backup.Sum, *page]) (*page, error) {
	defer r.pages.abandon(f)
	p, err := r.fetcher.readPage(ctx, f.key)
	if err == nil {
		r.pages.land(f, p, p.size()+8<<10)
	}
	return p, err
}

// ReadAt fills p from a disk of the backup.
func (r *RandomReader) ReadAt(ctx context.Context, d *backup.Disk, p []byte, at uint64) error {
	if at > d.Size || uint64(len(p)) > d.Size-at {
		return fmt.Errorf("%d bytes at %d are beyond the end of disk %d", len(p), at, d.Number)
	}
	for len(p) > 0 {
		index, err := r.pageAt(ctx, d, at)
		if err != nil {
			return err
		}
		part := p[:min(uint64(len(p)), regionSize-at%regionSize)]
		if err := r.readRegion(ctx, index.region(int(at%pageSpan/regionSize)), part, uint32(at%regionSize)); err != nil {
			return err
		}
		p, at = p[len(part):], at+uint64(len(part))
	}
	return nil
}

// chunkUse is what one read takes from one chunk.
type chunkUse struct {
	chunk
	extents []extent // at is an offset in the read's buffer
	bytes   uint32
	flight  *flight[chunk, []byte] // nil if the read uses the whole chunk
}

func (u *chunkUse) copyTo(p, data []byte) {
	for _, e := range u.extents {
		copy(p[e.at:e.end()], data[e.offset:])
	}
}

// readRegion fills p from an offset of a region on.
func (r *RandomReader) readRegion(ctx context.Context, content *region, p []byte, from uint32) error {
	var uses []*chunkUse
	byChunk := map[int32]*chunkUse{}
	to, filled := from+uint32(len(p)), uint32(0)
	for _, e := range content.extents[content.find(from):] {
		if e.at >= to {
			break
		}
		e = e.cut(from, to)
		e.at -= from
		clear(p[filled:e.at])
		filled = e.end()
		u := byChunk[e.chunk]
		if u == nil {
			u = &chunkUse{chunk: content.chunks[e.chunk]}
			byChunk[e.chunk] = u
			uses = append(uses, u)
		}
		u.extents = append(u.extents, e)
		u.bytes += e.length
	}
	clear(p[filled:])

	for len(uses) > 0 {
		others, err := r.download(ctx, uses, p)
		if err != nil {
			return err
		}
		// If the read that was to download a chunk has failed, the next round tries it here.
		uses = slices.DeleteFunc(others, func(u *chunkUse) bool {
			data, ok := u.flight.await(ctx)
			if ok {
				u.copyTo(p, data)
			}
			return ok
		})
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// download reads chunks into p, and returns those that are cached or that another read is downloading. It waits for no
// other read, so two reads cannot wait for each other.
func (r *RandomReader) download(ctx context.Context, uses []*chunkUse, p []byte) (others []*chunkUse, err error) {
	var own []*chunkUse
	var chunks []chunk
	for _, u := range uses {
		if u.bytes < u.length {
			var leads bool
			if u.flight, leads = r.chunks.join(u.chunk); !leads {
				others = append(others, u)
				continue
			}
			defer r.chunks.abandon(u.flight)
		}
		own = append(own, u)
		chunks = append(chunks, u.chunk)
	}
	return others, r.fetcher.fetch(ctx, chunks, func(i int, data []byte) {
		own[i].copyTo(p, data)
		if f := own[i].flight; f != nil {
			r.chunks.land(f, slices.Clone(data), len(data)+256)
		}
	})
}

// NextData returns the first offset of a disk from at on that may hold data, or the disk's size.
func (r *RandomReader) NextData(ctx context.Context, d *backup.Disk, at uint64) (uint64, error) {
	for at < d.Size {
		if d.Index[at/pageSpan] == (backup.Sum{}) {
			at += pageSpan - at%pageSpan
			continue
		}
		index, err := r.pageAt(ctx, d, at)
		if err != nil {
			return 0, err
		}
		start := at - at%regionSize
		content := index.region(int(at % pageSpan / regionSize))
		if i := content.find(uint32(at - start)); i < len(content.extents) {
			return min(max(at, start+uint64(content.extents[i].at)), d.Size), nil
		}
		at = start + regionSize
	}
	return d.Size, nil
}

// flightCache is a cache in which only the first of several goroutines that miss a key loads it. It drops the entries
// that were loaded first.
type flightCache[K comparable, V any] struct {
	limit int // bytes

	mu      sync.Mutex
	flights map[K]*flight[K, V]
	landed  []*flight[K, V] // the oldest first
	size    int
}

// flight is an entry that is being loaded, or has been.
type flight[K comparable, V any] struct {
	key   K
	done  chan struct{}
	value V
	size  int // 0 unless it has landed
}

// join returns the entry for a key. If leads is true, the caller has to load it, and then calls land or abandon.
func (c *flightCache[K, V]) join(key K) (f *flight[K, V], leads bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if f := c.flights[key]; f != nil {
		return f, false
	}
	if c.flights == nil {
		c.flights = map[K]*flight[K, V]{}
	}
	f = &flight[K, V]{key: key, done: make(chan struct{})}
	c.flights[key] = f
	return f, true
}

func (c *flightCache[K, V]) land(f *flight[K, V], value V, size int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f.value, f.size = value, size
	close(f.done)
	c.landed = append(c.landed, f)
	c.size += size
	for c.size > c.limit && len(c.landed) > 1 {
		c.size -= c.landed[0].size
		delete(c.flights, c.landed[0].key)
		c.landed = slices.Delete(c.landed, 0, 1)
	}
}

// abandon ends a flight that has not landed, and does nothing otherwise.
func (c *flightCache[K, V]) abandon(f *flight[K, V]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.size == 0 {
		delete(c.flights, f.key)
		close(f.done)
	}
}

// await returns the value, unless the flight is abandoned or ctx ends.
func (f *flight[K, V]) await(ctx context.Context) (value V, ok bool) {
	select {
	case <-f.done:
		return f.value, f.size != 0
	case <-ctx.Done():
		return value, false
	}
}
