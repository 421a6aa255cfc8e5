package state

import "bytes"

// image is what a slot holds: whole units, with zeroes after the text.
type image []byte

// span is a run of units, in bytes.
type span struct{ start, end int }

// update makes the image hold a text, and returns the runs of units that have
// changed. It copies only those.
func (m *image) update(text []byte) []span {
	known := m.resize(int(aligned(uint64(len(text)))))
	var changed []span
	for at := 0; at < len(*m); at += unit {
		has := (*m)[at : at+unit]
		want := text[at:min(at+unit, len(text))]
		if len(want) < unit {
			want = append(want[:len(want):len(want)], make([]byte, unit-len(want))...)
		}
		if at < known && bytes.Equal(has, want) {
			continue
		}
		copy(has, want)
		if last := len(changed) - 1; last >= 0 && changed[last].end == at {
			changed[last].end += unit
		} else {
			changed = append(changed, span{at, at + unit})
		}
	}
	return changed
}

// resize changes the image's length. It returns how many bytes keep their content.
func (m *image) resize(size int) (kept int) {
	kept = min(len(*m), size)
	if size > cap(*m) || size < cap(*m)/2 {
		withRoom := aligned(uint64(size + size/8))
		*m = append(make(image, 0, withRoom), (*m)[:kept]...)
	}
	*m = (*m)[:size]
	return kept
}
