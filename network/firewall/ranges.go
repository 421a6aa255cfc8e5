package firewall

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"

	"ringo/network/conntrack"
)

// number is an address, or a protocol with a port, as an integer of 128 bits.
type number = conntrack.Addr

func compare(a, b number) int { return cmp.Or(cmp.Compare(a.Hi, b.Hi), cmp.Compare(a.Lo, b.Lo)) }

// span says that a rule, or a Set, matches the numbers from first to last.
type span struct {
	owner       int // the index of the rule; the Sets are numbered after the rules
	first, last number
}

// ranges divides all numbers into ranges that the same rules match.
type ranges struct {
	starts []number   // ascending, from 0
	sets   [][]uint64 // a bit for each rule; equal ones share their memory
}

// An edge is a number at which a span begins (step +1), or the number after its end (step -1).
type edge struct {
	at          number
	owner, step int
}

// words returns how many words a bit set of the given size needs.
func words(size int) int { return (size + 63) / 64 }

// newRanges divides the numbers at the edges of all spans. users has, for each Set, the bit set of the rules that name
// it.
func newRanges(spans []span, rules int, users [][]uint64) ranges {
	edges := make([]edge, 0, 2*len(spans))
	for _, s := range spans {
		edges = append(edges, edge{s.first, s.owner, +1})
		lo, carry := bits.Add64(s.last.Lo, 1, 0)
		if hi, beyond := bits.Add64(s.last.Hi, 0, carry); beyond == 0 {
			edges = append(edges, edge{number{Hi: hi, Lo: lo}, s.owner, -1})
		}
	}
	slices.SortFunc(edges, func(a, b edge) int { return compare(a.at, b.at) })

	var r ranges
	open, own, set := make([]int, rules+len(users)), make([]uint64, words(rules)), make([]uint64, words(rules))
	var inSets []int // the Sets that contain the current number
	known, name := map[string][]uint64{}, []byte(nil)
	for at := (number{}); ; at = edges[0].at {
		for ; len(edges) > 0 && edges[0].at == at; edges = edges[1:] {
			o := edges[0].owner
			was := open[o] > 0
			open[o] += edges[0].step
			switch {
			case was == (open[o] > 0):
			case o < rules:
				own[o/64] ^= 1 << (o % 64)
			case was:
				inSets = slices.DeleteFunc(inSets, func(s int) bool { return s == o })
			default:
				inSets = append(inSets, o)
			}
		}
		copy(set, own)
		for _, s := range inSets {
			for i, word := range users[s-rules] {
				set[i] |= word
			}
		}
		if n := len(r.sets); n == 0 || !slices.Equal(r.sets[n-1], set) {
			name, _ = binary.Append(name[:0], binary.LittleEndian, set)
			if known[string(name)] == nil {
				known[string(name)] = slices.Clone(set)
			}
			r.starts, r.sets = append(r.starts, at), append(r.sets, known[string(name)])
		}
		if len(edges) == 0 {
			return r
		}
	}
}

// rules returns the set of the rules that match a number.
func (r *ranges) rules(n number) []uint64 {
	low, high := 0, len(r.starts)
	for high-low > 1 {
		middle := int(uint(low+high) >> 1)
		if s := &r.starts[middle]; s.Hi < n.Hi || s.Hi == n.Hi && s.Lo <= n.Lo {
			low = middle
		} else {
			high = middle
		}
	}
	return r.sets[low]
}
