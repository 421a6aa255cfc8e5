package conntrack

import (
	"math/bits"
	"math/rand/v2"
)

// An index is a chained hash table that finds entries by their tuples.
type index struct {
	heads []ID
	slots []slot    // by ID
	seed  [6]uint64 // random, so that a guest cannot choose tuples that share a chain
	last  ID        // the result of the last lookup, since packets come in trains
}

type slot struct {
	tuple  Tuple
	next   ID
	linked bool
}

func buckets(size int) int { return 1 << bits.Len(uint(size-1)) }

func newIndex(size int) index {
	x := index{heads: make([]ID, buckets(size)), slots: make([]slot, size+1)}
	for i := range x.seed {
		x.seed[i] = rand.Uint64()
	}
	return x
}

// fold multiplies two numbers, and XORs the halves of the 128-bit product.
func fold(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

func (x *index) head(k *Tuple) *ID {
	h := fold(k.Local.Lo^x.seed[0], k.Remote.Lo^x.seed[1]) ^ fold(k.Local.Hi^x.seed[2], k.Remote.Hi^x.seed[3])
	return &x.heads[fold(h^x.seed[4], k.rest()^x.seed[5])&uint64(len(x.heads)-1)]
}

func (x *index) find(k *Tuple) ID {
	if s := &x.slots[x.last]; s.linked && s.tuple.equal(k) {
		return x.last
	}
	id := *x.head(k)
	for id != None && !x.slots[id].tuple.equal(k) {
		id = x.slots[id].next
	}
	x.last = id
	return id
}

func (x *index) add(id ID, k *Tuple) {
	head := x.head(k)
	x.slots[id] = slot{tuple: *k, next: *head, linked: true}
	*head = id
}

func (x *index) remove(id ID) {
	if x.slots == nil || !x.slots[id].linked {
		return
	}
	s := &x.slots[id]
	at := x.head(&s.tuple)
	for *at != id {
		at = &x.slots[*at].next
	}
	*at, s.linked = s.next, false
}
