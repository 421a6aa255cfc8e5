package iommu

import (
	"fmt"
	"slices"
)

const pageBytes = 4096

// Span is a range of addresses: From to the byte before To, whole pages.
type Span struct{ From, To uint64 }

// space hands out a domain's addresses.
type space []Span // what is free, in order, no two of which touch

// newSpace returns the parts of list that lie above the first MiB and below top. Some devices treat address 0 as no
// address.
func newSpace(list []Span, top uint64) space {
	const bottom = 1 << 20
	s := space{}
	for _, r := range list {
		r = Span{max(r.From, bottom), min(r.To, top)}
		if r.From < r.To {
			s.give(r)
		}
	}
	return s
}

// take finds n bytes at a multiple of align, a power of two, that end at or below limit;
// 0 is no limit. It takes the highest, and so leaves the low ones to devices that reach
// no others.
func (s *space) take(n, align, limit uint64) (uint64, error) {
	for i := len(*s) - 1; i >= 0; i-- {
		r := (*s)[i]
		if limit != 0 {
			r.To = min(r.To, limit)
		}
		if r.To < r.From || r.To-r.From < n {
			continue
		}
		if at := (r.To - n) &^ (align - 1); at >= r.From {
			s.reserve(Span{at, at + n})
			return at, nil
		}
	}
	where := ""
	if limit != 0 {
		where = fmt.Sprintf(" below %#x", limit)
	}
	return 0, fmt.Errorf("the device has no %#x bytes of addresses left%s", n, where)
}

// size is how many bytes are free at or below limit; 0 is no limit.
func (s space) size(limit uint64) (n uint64) {
	for _, r := range s {
		if limit != 0 {
			r.To = min(r.To, max(limit, r.From))
		}
		n += r.To - r.From
	}
	return n
}

// reserve takes out what there is of a span.
func (s *space) reserve(out Span) {
	var rest space
	for _, r := range *s {
		if r.From < out.From {
			rest = append(rest, Span{r.From, min(r.To, out.From)})
		}
		if r.To > out.To {
			rest = append(rest, Span{max(r.From, out.To), r.To})
		}
	}
	*s = rest
}

// give adds a span of which nothing is free.
func (s *space) give(r Span) {
	i, _ := slices.BinarySearchFunc(*s, r, func(a, b Span) int {
		if a.From < b.From {
			return -1
		}
		return 1
	})
	if i < len(*s) && (*s)[i].From == r.To {
		r.To = (*s)[i].To
		*s = slices.Delete(*s, i, i+1)
	}
	if i > 0 && (*s)[i-1].To == r.From {
		(*s)[i-1].To = r.To
		return
	}
	*s = slices.Insert(*s, i, r)
}
