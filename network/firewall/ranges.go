package firewall

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"

	"ringo/network/conntrack"
)

// number is an address or a service.
type number = conntrack.Addr

func compare(a, b number) int { return cmp.Or(cmp.Compare(a.Hi, b.Hi), cmp.Compare(a.Lo, b.Lo)) }

// span says that a rule matches the numbers from first to last.
type span struct {
	rule        int
	first, last number
}

// ranges divides all numbers into ranges that the same rules match.
type ranges struct {
	starts []number   // ascending, from 0
	sets   [][]uint64 // a bit for each rule; equal ones share their memory
}

// edge is where a span begins (+1), or the number after its end (-1).
type edge struct {
	at         number
	rule, step int
}

func newRanges(spans []span, rules int) ranges {
	var edges []edge
	for _, s := range spans {
		edges = append(edges, edge{s.first, s.rule, +1})
		lo, carry := bits.Add64(s.last.Lo, 1, 0)
		if hi, beyond := bits.Add64(s.last.Hi, 0, carry); beyond == 0 {
			edges = append(edges, edge{number{Hi: hi, Lo: lo}, s.rule, -1})
		}
	}
	slices.SortFunc(edges, func(a, b edge) int { return compare(a.at, b.at) })

	var r ranges
	open, set := make([]int, rules), make([]uint64, (rules+63)/64)
	known, name := map[string][]uint64{}, []byte(nil)
	for at := (number{}); ; at = edges[0].at {
		for ; len(edges) > 0 && edges[0].at == at; edges = edges[1:] {
			e := edges[0]
			set[e.rule/64] &^= 1 << (e.rule % 64)
			if open[e.rule] += e.step; open[e.rule] > 0 {
				set[e.rule/64] |= 1 << (e.rule % 64)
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
