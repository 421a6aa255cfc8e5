package zpool

import "math/bits"

// index finds the objects of a shard by their hashes. Buckets are chained through the objects' headers. It
// grows by linear hashing, one bucket at a time, so no insertion holds the shard's lock for long.
type index struct {
	buckets array[id]
	count   int
}

func (t *index) bucket(s *shard, hash uint32) *id {
	mask := uint32(1)<<bits.Len(uint(t.buckets.len-1)) - 1
	if int(hash&mask) >= t.buckets.len { // that bucket was not split off yet
		mask >>= 1
	}
	return t.buckets.at(s.pool, int(hash&mask))
}

func (t *index) first(s *shard, hash uint32) id {
	if t.count == 0 {
		return 0
	}
	return *t.bucket(s, hash)
}

func (t *index) insert(s *shard, x id) {
	t.count++
	if t.count > t.buckets.len {
		t.split(s)
	}
	t.link(s, x)
}

func (t *index) link(s *shard, x id) {
	h := s.header(x)
	b := t.bucket(s, h.hash)
	h.next, *b = *b, x
}

// split adds a bucket, and moves into it the objects of the one that has stood for it. Without a frame
// for it the chains only grow longer.
func (t *index) split(s *shard) {
	n := t.buckets.len
	if t.buckets.push(s.pool, 0) != nil || n == 0 {
		return
	}
	old := t.buckets.at(s.pool, n-1<<(bits.Len(uint(n))-1))
	x := *old
	for *old = 0; x != 0; {
		next := s.header(x).next
		t.link(s, x)
		x = next
	}
}

func (t *index) remove(s *shard, x id) {
	h := s.header(x)
	link := t.bucket(s, h.hash)
	for *link != x {
		link = &s.header(*link).next
	}
	*link = h.next
	t.count--
}
