package pool

import (
	"sync"

	"github.com/stretchr/testify/require"
)

func emptyState(l *layout) *state {
	s, _ := newState(l, nil) // no account refuses
	return s
}

// dump is the whole state in plain records.
func (s *state) dump() *records { return s.encoded((*view).plain) }

// pack is the whole state in packed records.
func (s *state) pack() *records { return s.encoded((*view).packed) }

func (s *state) encoded(encode func(*view, *records)) *records {
	s.seal()
	defer s.closeView()
	r := new(records)
	encode(s.openView(new(sync.Mutex)), r)
	return r
}

// sharedExtents is how many extents several volumes have.
func (s *state) sharedExtents() (n int) {
	users := map[uint32]int{}
	for _, v := range s.volumes {
		v.each(0, v.extents(s.extent), func(_, e uint32) {
			users[e]++
			if users[e] == 2 {
				n++
			}
		})
	}
	return n
}

// trimmed waits until nothing is left to merge or to discard.
func (p *Pool) trimmed() {
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	for p.trimmer.running || p.merger.running {
		if p.merger.running {
			p.merger.done.Wait()
		} else {
			p.trimmer.done.Wait()
		}
	}
}

// unused is how many extents not even the trash has.
func (p *Pool) unused() uint32 {
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	return p.allocator.free()
}

// check commits, and recounts all that the pool counts as it goes.
func (p *Pool) check(t require.TestingT) {
	require.NoError(t, p.commits.commit())
	p.trimmed()
	p.commits.mu.Lock()
	p.commits.endRewrite(true)
	p.commits.mu.Unlock()
	heap := p.fixedBytes() + p.meta.state.check(t)
	if p.elastic != nil {
		heap += bitmapBytes(uint32(len(p.meta.state.all.taken)) * 64)
	}
	require.Empty(t, p.meta.checkMaps())
	require.Equal(t, heap, p.meta.state.heap)
	require.Equal(t, p.meta.state.needs(), p.meta.state.charged)
}

// check recounts a state with nothing in limbo. It gives the heap of the volumes.
func (s *state) check(t require.TestingT) (heap int64) {
	users, keepers := map[*leaf]int32{}, map[*leaf]int32{}
	for _, v := range append(s.sorted(), s.trash...) {
		used, runs, private := 0, 0, 0
		eachRun(v.leafList(), func(l *leaf) *leaf { return l }, func(x run) { used, runs = used+int(x.count), runs+1 })
		for _, l := range v.leafList() {
			if l == nil {
				continue
			}
			users[l]++
			if !v.trashed {
				keepers[l]++
			}
			if !l.frozen.Load() {
				private++
			}
		}
		require.Equal(t, []int{used, runs, private}, []int{v.used, v.runs(), v.private}, v.name)
		zeroes := 0
		v.each(0, v.extents(s.extent), func(_, e uint32) { zeroes += int(e / zeroMark) })
		require.Equal(t, zeroes, v.zeroes, v.name)
		heap += volumeBytes + tableBytes(len(v.leaves()))
		if v.disk != nil {
			heap += diskBytes
		}
		if v.writer {
			heap += s.reservation(len(v.leaves()), private)
		}
	}
	var all, kept refs
	if n := min(s.count, uint32(len(s.all.taken))*64); n > 0 {
		all, kept = newRefs(n), newRefs(n)
	}
	for l, n := range users {
		used := int32(0)
		for i := range l.slots {
			used += int32(min(l.slots[i].Load(), 1))
		}
		require.Equal(t, []int32{n, keepers[l], used}, []int32{l.users, l.keepers, l.used})
		require.True(t, used > 0 && (n == 1 || l.frozen.Load()))
		l.each(all.add)
		if keepers[l] > 0 {
			l.each(kept.add)
		}
	}
	count := 0
	s.partials.each(func(e uint32, x partial) {
		count++
		if hasExtent(x.parent) {
			all.add(x.parent - 1)
		}
	})
	s.partials.each(func(e uint32, _ partial) { require.True(t, all.has(e), "extent %d is free and partial", e) })
	require.Equal(t, []int{count, 0}, []int{s.partials.count, s.partials.reserved})
	require.Equal(t, all, s.all)
	require.Equal(t, kept, s.kept)
	for l := range users {
		for i := range l.slots {
			if e := l.slots[i].Load(); e != 0 && e&(shared|zeroMark) == 0 && !l.frozen.Load() && all.shared(e-1) {
				require.Fail(t, "a shared extent can be written", "extent %d", e-1)
			}
		}
	}
	return heap + leafBytes*int64(len(users))
}
