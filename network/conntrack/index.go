package conntrack

import (
	"math/bits"
	"math/rand/v2"
)

// index is a chained hash table of the keys of entries.
type index struct {
	heads []ID
	slots []slot    // by ID
	seed  [6]uint64 // keeps a guest from choosing keys that share a chain
	last  ID        // that was found, since packets come in trains
}

type slot struct {
	key    Key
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

// fold is the 128-bit product in 64 bits.
func fold(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

func (x *index) head(k *Key) *ID {
	h := fold(k.Local.Lo^x.seed[0], k.Remote.Lo^x.seed[1]) ^ fold(k.Local.Hi^x.seed[2], k.Remote.Hi^x.seed[3])
	return &x.heads[fold(h^x.seed[4], k.rest()^x.seed[5])&uint64(len(x.heads)-1)]
}

func (x *index) find(k *Key) ID {
	if s := &x.slots[x.last]; s.linked && s.key.equal(k) {
		return x.last
	}
	id := *x.head(k)
	for id != None && !x.slots[id].key.equal(k) {
		id = x.slots[id].next
	}
	x.last = id
	return id
}

func (x *index) add(id ID, k *Key) {
	head := x.head(k)
	x.slots[id] = slot{key: *k, next: *head, linked: true}
	*head = id
}

func (x *index) remove(id ID) {
	if x.slots == nil || !x.slots[id].linked {
		return
	}
	s := &x.slots[id]
	at := x.head(&s.key)
	for *at != id {
		at = &x.slots[*at].next
	}
	*at, s.linked = s.next, false
}
