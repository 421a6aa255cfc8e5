package zpool

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory/memorytest"
	"ringo/testkit/cputime"
)

// BenchmarkScaleShards measures the CPU time inside the shards' locks for the pages of this program, in
// the store of a large node, and the share of the pages that the busiest shard gets.
func BenchmarkScaleShards(b *testing.B) {
	const copies = 32
	path, err := os.Executable()
	require.NoError(b, err)
	program, err := os.ReadFile(path)
	require.NoError(b, err)
	p := New(memorytest.NewArenaOver(bytes.Repeat([]byte{1}, copies*len(program))), maxStripes*stripeBytes)
	type object struct {
		header
		data  []byte
		shard *shard
	}
	var objects []object
	var c compressor
	load := make([]int, len(p.shards))
	for range copies {
		for page := range slices.Chunk(program[:len(program)&^(pageSize-1)], pageSize) {
			if data := c.compress(page); data != nil {
				h, shard := p.place(0, data)
				objects = append(objects, object{h, bytes.Clone(data), &p.shards[shard]})
				load[shard]++
			}
		}
	}
	each := func(unit string, f func(*object)) {
		took := cputime.Of(func() {
			for i := range objects {
				f(&objects[i])
			}
		})
		b.ReportMetric(float64(took)/float64(len(objects)), unit)
	}
	var buf [maxData]byte
	for b.Loop() {
		each("put-ns/page", func(o *object) {
			if o.id, _, err = o.shard.put(o.header, o.data); err != nil {
				b.Fatal(err)
			}
		})
		each("refault-ns/page", func(o *object) {
			o.shard.read(o.id, &buf)
			o.shard.free(o.id)
		})
	}
	b.ReportMetric(100*float64(slices.Max(load))/float64(len(objects)), "busiest-shard-%")
}
