package load

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"time"
)

// packedFormat is the first byte of the cache from level 0.5 on. It takes a byte for a sample, so that the year of
// all VMs that a node can have fits into the cache.
//
// The sections are the year, the month, the week, and optionally the two hours. Each is a sectionHead followed by its
// tracks. A track is a packedHead, the selector, the UUID of a VM without an ID, and a column for each bit of Figures.
// A column is a columnHead and its samples, the oldest first. The byte b stands for Peak × (b/255)², which is within
// 0.4 % of the peak, and keeps small values beside a large one.
const packedFormat = 2

type sectionHead struct {
	Until, Began    int64  // in Unix milliseconds; Began only for a tier
	Samples, Tracks uint32 // Samples only for a history
}

type packedHead struct {
	First, Last uint32 // as in a track; a tierTrack has only Last
	Name, UUID  uint8  // the lengths of the selector and the UUID
	Figures     uint16 // a bit for each column that is not all 0
}

type columnHead struct {
	Peak         gauge
	Skip, Length uint16 // the samples before and after these are 0
}

// packedTrack is a track between its two forms. Its columns begin with the oldest sample.
type packedTrack struct {
	selector, uuid string
	first, last    int
	columns        [numFigures][]gauge
}

// packer writes sections, with as many tracks as fit.
type packer struct {
	data  []byte
	limit int
	whole bool // nothing was left out so far
	track packedTrack
}

// section appends the tracks that fill describes, in their order.
func (p *packer) section(head sectionHead, size int, selectors []string, fill func(*packedTrack)) {
	start := len(p.data)
	if start+binary.Size(head) > p.limit {
		p.whole = false
		return
	}
	p.data = append(p.data, make([]byte, binary.Size(head))...)
	for _, selector := range selectors {
		t := &p.track
		*t = packedTrack{selector: selector, columns: t.columns}
		for i, column := range t.columns {
			t.columns[i] = append(column[:0], make([]gauge, size)...)
		}
		fill(t)
		longer := t.appendTo(p.data)
		if len(longer) > p.limit {
			p.whole = false
			break
		}
		p.data = longer
		head.Tracks++
	}
	_, _ = binary.Encode(p.data[start:], binary.LittleEndian, head) // its space was reserved above
}

func (t *packedTrack) appendTo(data []byte) []byte {
	head := packedHead{First: uint32(t.first), Last: uint32(t.last), Name: uint8(len(t.selector)), UUID: uint8(len(t.uuid))}
	for i, column := range t.columns {
		if slices.Max(column) != 0 {
			head.Figures |= 1 << i
		}
	}
	data, _ = binary.Append(data, binary.LittleEndian, head) // it has a fixed size
	data = append(append(data, t.selector...), t.uuid...)
	for i, column := range t.columns {
		if head.Figures>>i&1 != 0 {
			data = appendColumn(data, column)
		}
	}
	return data
}

// appendColumn takes a column that is not all 0.
func appendColumn(data []byte, column []gauge) []byte {
	for column[len(column)-1] == 0 {
		column = column[:len(column)-1]
	}
	skip := slices.IndexFunc(column, func(g gauge) bool { return g != 0 })
	peak := slices.Max(column)
	data, _ = binary.Append(data, binary.LittleEndian, columnHead{peak, uint16(skip), uint16(len(column) - skip)}) // it has a fixed size
	for _, g := range column[skip:] {
		data = append(data, byte(math.Round(math.MaxUint8*math.Sqrt(float64(g.value()/peak.value())))))
	}
	return data
}

// unpackSection passes each track to take. ok is false if the section is missing or damaged.
func unpackSection(r *bytes.Reader, size int, begin func(sectionHead), take func(*packedTrack)) (ok bool) {
	var head sectionHead
	if binary.Read(r, binary.LittleEndian, &head) != nil {
		return false
	}
	begin(head)
	for range head.Tracks {
		t, ok := unpackTrack(r, size)
		if !ok {
			return false
		}
		take(t)
	}
	return true
}

func unpackTrack(r *bytes.Reader, size int) (_ *packedTrack, ok bool) {
	var head packedHead
	if binary.Read(r, binary.LittleEndian, &head) != nil {
		return nil, false
	}
	names := make([]byte, int(head.Name)+int(head.UUID))
	_, _ = r.Read(names) // the cache has a checksum
	t := &packedTrack{selector: string(names[:head.Name]), uuid: string(names[head.Name:]), first: int(head.First), last: int(head.Last)}
	for i := range t.columns {
		if head.Figures>>i&1 == 0 {
			continue
		}
		var c columnHead
		if binary.Read(r, binary.LittleEndian, &c) != nil || int(c.Skip)+int(c.Length) > size {
			return nil, false
		}
		t.columns[i] = make([]gauge, size)
		for at := range c.Length {
			b, _ := r.ReadByte()
			root := float64(b) / math.MaxUint8
			t.columns[i][c.Skip+at] = newGauge(float64(c.Peak.value()) * root * root)
		}
	}
	return t, true
}

func (t *tier) pack(p *packer) {
	head := sectionHead{Until: t.until.UnixMilli(), Began: t.began.UnixMilli()}
	oldest := t.newest() - t.size + 1
	p.section(head, t.size, t.selectorsByAge(), func(x *packedTrack) {
		track := t.tracks[x.selector]
		x.last = track.last
		for figure, column := range x.columns {
			for i := 0; i < t.size && (track.columns[figure] != nil || track.open[figure] != 0); i++ {
				column[i] = t.get(track, figure, oldest+i)
			}
		}
	})
}

// unpack fills an empty tier.
func (t *tier) unpack(r *bytes.Reader) (ok bool) {
	return unpackSection(r, t.size, func(head sectionHead) {
		if head.Tracks > 0 {
			t.tracks = map[string]*tierTrack{}
			t.began, t.until = time.UnixMilli(head.Began), time.UnixMilli(head.Until)
		}
	}, func(x *packedTrack) {
		track, oldest := t.newTrack(x.selector), t.newest()-t.size+1
		track.last = x.last
		for figure, column := range x.columns {
			for i, g := range column {
				if i == t.size-1 {
					track.open[figure] = float64(g.value()) * t.secondsUntil(t.until)
				} else if oldest+i >= 0 {
					t.put(track, figure, oldest+i, g)
				}
			}
		}
	})
}

// gaugeAt returns the place of a figure in a sample; nil for dynamic memory, if the track has none.
func (t *track) gaugeAt(figure, sample int) *gauge {
	switch {
	case figure < len(point{}):
		return &t.values[sample%historySize][figure]
	case t.dynamic != nil:
		return &t.dynamic[sample%historySize][figure-len(point{})]
	}
	return nil
}

func (h *history) pack(p *packer) {
	var selectors []string
	if h.node != nil {
		selectors = append([]string{""}, slices.Sorted(maps.Keys(h.vms))...)
	}
	p.section(sectionHead{Until: h.until.UnixMilli(), Samples: uint32(h.samples)}, historySize, selectors, func(x *packedTrack) {
		t := h.trackOf(x.selector)
		x.first, x.last = t.first, t.last
		if t.owner != nil {
			x.uuid = t.owner.uuid
		}
		for figure, column := range x.columns {
			for i := 0; i < historySize && t.gaugeAt(figure, 0) != nil; i++ {
				column[i] = *t.gaugeAt(figure, h.samples+1+i)
			}
		}
	})
}

// unpack fills an empty history, and adds a zero sample for each step between the stored time and now.
func (h *history) unpack(r *bytes.Reader, now time.Time, step time.Duration) (ok bool) {
	var head historyHead
	tracks := map[string]*track{}
	ok = unpackSection(r, historySize, func(x sectionHead) {
		head = historyHead{Until: x.Until, Samples: x.Samples}
	}, func(x *packedTrack) {
		t := &track{first: x.first, last: x.last}
		if x.uuid != "" {
			t.owner = &identity{uuid: x.uuid}
		}
		for figure, column := range x.columns {
			if column != nil && t.gaugeAt(figure, 0) == nil {
				t.dynamic = new([historySize]dynamicPoint)
			}
			for i, g := range column {
				*t.gaugeAt(figure, int(head.Samples)+1+i) = g
			}
		}
		tracks[x.selector] = t
	})
	h.resume(head, tracks, now, step)
	return ok
}

// pack returns as much of the histories as fits within limit bytes. What took longest to collect comes first. whole
// reports whether all of the week fits.
func (m *Meter) pack(limit int, withHours bool) (data []byte, whole bool) {
	p := &packer{data: []byte{packedFormat}, limit: limit, whole: true}
	m.year.pack(p)
	m.month.pack(p)
	m.week.pack(p)
	whole = p.whole
	if withHours {
		m.history.pack(p)
	}
	return p.data, whole
}

// unpack reads what follows the format's byte.
func (m *Meter) unpack(r *bytes.Reader, now time.Time) {
	if m.year.unpack(r) && m.month.unpack(r) && m.week.unpack(r, now, weekStep) {
		m.history.unpack(r, now, historyInterval)
	}
}
