package slab

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"slices"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/layer"
)

// Leg maps the bytes of one copy of a volume to its slabs.
type Leg struct {
	volume catalog.ID
	number uint32
	size   Size
	sector uint32
	table  atomic.Pointer[table]
	layout atomic.Pointer[Layout]
	gate   layer.Gate
	header record
}

// table is a leg's list of slabs at one time.
type table struct {
	runs   []run
	luns   []block.Disk // each once
	length uint32
}

type run struct {
	catalog.Run
	position uint32 // of its first slab
	disk     block.Disk
}

// NewLeg returns a leg without slabs.
func NewLeg(p *catalog.Pool, volume catalog.ID, number uint32) *Leg {
	l := &Leg{volume: volume, number: number, size: Size(p.Slab), sector: p.Sector}
	l.table.Store(&table{})
	l.SetLayout(Layout{Slab: l.size})
	l.header = record{disk: l.From(0), magic: "RINGOLEG"}
	binary.LittleEndian.PutUint64(l.header.owner[:], uint64(volume))
	binary.LittleEndian.PutUint32(l.header.owner[8:], number)
	return l
}

// SetRuns gives the leg its slabs. lun returns the same disk whenever it is asked for a LUN.
func (l *Leg) SetRuns(runs []catalog.Run, lun func(catalog.ID) block.Disk) {
	t := &table{}
	for _, r := range runs {
		d := lun(r.LUN)
		t.runs, t.length = append(t.runs, run{r, t.length, d}), t.length+r.Count
		if !slices.Contains(t.luns, d) {
			t.luns = append(t.luns, d)
		}
	}
	l.table.Store(t)
}

// SetLayout says where the leg's data and checksums lie. Until it is called, the leg has no checksums.
func (l *Leg) SetLayout(layout Layout) { l.layout.Store(&layout) }

// Length counts the leg's slabs.
func (l *Leg) Length() uint32 { return l.table.Load().length }

// Label labels the slabs from one position up to another.
func (l *Leg) Label(from, to uint32, era uint32, clock uint64) error {
	t := l.table.Load()
	if to > t.length {
		return block.ErrRange
	}
	for _, r := range t.runs {
		if first, end := max(from, r.position), min(to, r.position+r.Count); first < end {
			part := catalog.Run{LUN: r.LUN, First: r.First + first - r.position, Count: end - first}
			if err := l.size.writeLabels(r.disk, part, Label{l.volume, l.number, first, era, clock}); err != nil {
				return err
			}
		}
	}
	return nil
}

// Labelled counts the leg's slabs up to the first that does not have its label. Such a slab was never
// written as a part of this leg.
func (l *Leg) Labelled() (n uint32, err error) {
	for _, r := range l.table.Load().runs {
		err := l.size.readLabels(r.disk, r.Run, func(slab uint32, x Label) {
			if x.Volume == l.volume && x.Leg == l.number && x.Position == n && r.position+slab-r.First == n {
				n++
			}
		})
		if err != nil || n < r.position+r.Count {
			return n, err
		}
	}
	return n, nil
}

// Unlabel blanks the label of the leg's first slab, so that no rebuild finds the leg.
func (l *Leg) Unlabel(era uint32, clock uint64) error {
	t := l.table.Load()
	if len(t.runs) == 0 {
		return nil
	}
	first := t.runs[0]
	first.Count = 1
	return l.size.writeLabels(first.disk, first.Run, Label{Era: era, Clock: clock})
}

// Deallocate discards the leg's slabs on LUNs that are sparse files, so that their file systems get the space back.
func (l *Leg) Deallocate() error {
	for _, r := range l.table.Load().runs {
		for n, info := r.First, r.disk.Info(); n < r.First+r.Count && info.InFile && info.Discard; n++ {
			if err := block.Do(r.disk, &block.Request{Op: block.Discard, Offset: l.size.Offset(n), Length: uint64(l.size)}); err != nil {
				return err
			}
		}
	}
	return nil
}

// LegHeader describes a volume, as its owner knew it when it last wrote to the leg's header.
type LegHeader struct {
	catalog.Description
	Incomplete bool       `json:"incomplete,omitempty"`
	Generation Generation `json:"generation"`
	// Current lists the numbers of the current legs. The header of a current leg never lists fewer legs than the
	// catalog does. A leg that its own header does not list is being resynced.
	Current    []uint32           `json:"current"`
	Trashed    bool               `json:"trashed,omitempty"`
	Unreadable []catalog.BadRange `json:"unreadable,omitempty"`
	// Definition and Identity describe the HA VM that writes to the volume, if there is one and they fit.
	Definition string `json:"definition,omitempty"`
	Identity   string `json:"identity,omitempty"`
	// Defined orders the definitions in the headers of a pool. Earlier versions leave it zero.
	Defined LogPosition `json:"defined,omitzero"`
}

// LogPosition is an index in the log of the cluster that had a pool in an era.
type LogPosition struct {
	Era   uint32 `json:"era,omitempty"`
	Index uint64 `json:"index"`
}

// Compare orders two positions.
func (p LogPosition) Compare(o LogPosition) int {
	return cmp.Or(cmp.Compare(p.Era, o.Era), cmp.Compare(p.Index, o.Index))
}

// MaxDefinition is the longest Definition.
const MaxDefinition = (slotSize - unit) / 2

// MaxSealedDefinition is the longest Definition of an encrypted volume, which is in base64.
const MaxSealedDefinition = slotSize - unit/2 - 48*MaxBadRanges

// MaxBadRanges is how many entries of Unreadable a header has room for.
const MaxBadRanges = 256

// Fits reports whether a header has room for a Definition. JSON takes up to six bytes for one of its, and
// 48 for a bad range.
func Fits(definition string) bool {
	text, _ := json.Marshal(definition) // a string never fails
	return len(definition) <= MaxDefinition && len(text) <= slotSize-unit/2-48*MaxBadRanges
}

// Generation orders the headers of a volume's legs.
type Generation struct {
	Era   uint32 `json:"era,omitempty"`
	Epoch uint64 `json:"epoch"`
	Count uint64 `json:"count"` // within the epoch
}

// Compare orders two generations.
func (g Generation) Compare(o Generation) int {
	return cmp.Or(cmp.Compare(g.Era, o.Era), cmp.Compare(g.Epoch, o.Epoch), cmp.Compare(g.Count, o.Count))
}

// ReadHeader reads the leg's header. It is called before the first WriteHeader, and not at the same
// time as one.
func (l *Leg) ReadHeader() (*LegHeader, error) {
	h := &LegHeader{}
	if err := l.header.read(h); err != nil {
		return nil, err
	}
	return h, nil
}

// WriteHeader replaces the leg's header in both slots.
func (l *Leg) WriteHeader(h *LegHeader) error { return l.header.write(h, h.version()) }

// version returns the format version to write. Version 2 keeps releases before 0.4 from misreading a volume with
// checksums or encryption.
func (h *LegHeader) version() uint32 {
	if h.Checksums.Salt != 0 || h.Key != "" {
		return 2
	}
	return 1
}

// MaxIdentity is the longest Identity for which a header has room beside any Definition that fits.
const MaxIdentity = 1024
