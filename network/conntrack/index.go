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
	rest := uint64(k.LocalPort) | uint64(k.RemotePort)<<16 | uint64(k.VLAN)<<32 | uint64(k.Protocol)<<48
	return &x.heads[fold(h^x.seed[4], rest^x.seed[5])&uint64(len(x.heads)-1)]
}

func (x *index) find(k *Key) ID {
	id := *x.head(k)
	for id != None && x.slots[id].key != *k {
		id = x.slots[id].next
	}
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
