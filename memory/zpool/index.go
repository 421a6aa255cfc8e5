package zpool

import "math/bits"

// index finds objects by their hashes. Buckets are chained through the objects' headers. It grows by
// linear hashing, one bucket at a time, so no insertion holds the pool's lock for long.
type index struct {
	buckets []id
	count   int
}

func (t *index) bucket(hash uint32) *id {
	mask := uint32(1)<<bits.Len(uint(len(t.buckets)-1)) - 1
	if int(hash&mask) >= len(t.buckets) { // that bucket was not split off yet
		mask >>= 1
	}
	return &t.buckets[hash&mask]
}

func (t *index) first(hash uint32) id {
	if t.count == 0 {
		return 0
	}
	return *t.bucket(hash)
}

func (t *index) insert(p *Pool, x id) {
	if t.count++; t.count > len(t.buckets) {
		t.split(p)
	}
	t.link(p, x)
}

func (t *index) link(p *Pool, x id) {
	h := p.header(x)
	b := t.bucket(h.hash)
	h.next, *b = *b, x
}

// split adds a bucket, and moves into it the objects of the one that has stood for it.
func (t *index) split(p *Pool) {
	n := len(t.buckets)
	if t.buckets = append(t.buckets, 0); n == 0 {
		return
	}
	old := &t.buckets[n-1<<(bits.Len(uint(n))-1)]
	x := *old
	for *old = 0; x != 0; {
		next := p.header(x).next
		t.link(p, x)
		x = next
	}
}

func (t *index) remove(p *Pool, x id) {
	h := p.header(x)
	link := t.bucket(h.hash)
	for *link != x {
		link = &p.header(*link).next
	}
	*link = h.next
	t.count--
}
