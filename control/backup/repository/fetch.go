package repository

import (
	"cmp"
	"context"
	"slices"

	"github.com/klauspost/compress/zstd"
)

const (
	// maxRequest is the longest range that is read at once.
	maxRequest = 2 << 20
	// maxGap is how many bytes between two chunks are read to save a request.
	maxGap = 128 << 10
)

// fetcher downloads and decodes chunks. Any goroutine may use it.
type fetcher struct {
	*namespace
	workers chan *worker
}

// worker is the memory of one request.
type worker struct {
	decoder        *zstd.Decoder
	sealed, buffer []byte
}

func newFetcher(n *namespace) *fetcher { return newFetcherOf(n, parallelRequests) }

// newFetcherOf limits the requests that all calls of fetch together have in flight.
func newFetcherOf(n *namespace, requests int) *fetcher {
	f := &fetcher{n, make(chan *worker, requests)}
	for range requests {
		f.workers <- new(worker)
	}
	return f
}

// fetch reads chunks, and calls use with the index and data of each, from several goroutines. Neighboring chunks
// in a pack share a request. The data is valid only during the call.
func (f *fetcher) fetch(ctx context.Context, chunks []chunk, use func(i int, data []byte)) (err error) {
	order := make([]int, len(chunks))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int {
		return cmp.Or(comparePacks(chunks[a].pack, chunks[b].pack), cmp.Compare(chunks[a].offset, chunks[b].offset))
	})
	requests := newGroup(ctx)
	for len(order) > 0 && err == nil {
		n, first := 1, chunks[order[0]]
		for ; n < len(order); n++ {
			before, c := chunks[order[n-1]], chunks[order[n]]
			if c.pack != first.pack || c.offset < before.end() || c.offset-before.end() > maxGap || c.end()-first.offset > maxRequest {
				break
			}
		}
		some := order[:n]
		order, err = order[n:], requests.start(func(ctx context.Context) error { return f.request(ctx, chunks, some, use) })
	}
	return requests.wait(err)
}

// request reads the chunks with the given indices, which are neighbors in one pack.
func (f *fetcher) request(ctx context.Context, chunks []chunk, some []int, use func(i int, data []byte)) error {
	var w *worker
	select {
	case w = <-f.workers:
		defer func() { f.workers <- w }()
	case <-ctx.Done():
		return ctx.Err()
	}
	first := chunks[some[0]]
	size := int(chunks[some[len(some)-1]].end() - first.offset)
	if cap(w.sealed) < size {
		w.sealed = make([]byte, min(2*size, maxRequest))
	}
	object, key := f.object(first.pack), f.runKey(first.pack.run)
	return f.read(ctx, object, int64(first.offset), w.sealed[:size], func(sealed []byte) error {
		for ; len(some) > 0; some = some[1:] {
			c := chunks[some[0]]
			if int(c.end()-first.offset) > len(sealed) {
				return forged(object)
			}
			data, ok := w.decode(key, c, sealed[c.offset-first.offset:c.end()-first.offset])
			if !ok {
				return forged(object)
			}
			use(some[0], data)
		}
		return nil
	})
}

// decode decrypts a chunk in place, and decompresses it.
func (w *worker) decode(key runKey, c chunk, sealed []byte) ([]byte, bool) {
	data, ok := key.open(kindChunk, c.pack, c.offset, sealed)
	if !ok || len(data) == int(c.length) {
		return data, ok
	}
	if w.decoder == nil {
		w.buffer = make([]byte, chunkSize+64)                                                                                                        // with slack, the decoder copies in wider steps
		w.decoder, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(2*chunkSize), zstd.WithDecodeAllCapLimit(true)) // the options are valid
	}
	data, err := w.decoder.DecodeAll(data, w.buffer[:0])
	return data, err == nil && len(data) == int(c.length)
}
