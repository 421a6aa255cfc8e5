package repository

import (
	"context"
	"sync/atomic"

	"ringo/control/backup"
)

// DataExceeds reports whether some disks of a backup have more than limit bytes that are not zeroes. A thin pool needs at
// least that many for them.
//
// It reads only as many pages of their indexes as the answer needs. That is none if the disks would fit without holes.
func (r *Repository) DataExceeds(ctx context.Context, b *backup.Backup, disks []*backup.Disk, limit uint64) (bool, error) {
	n, err := r.namespace(b.Name)
	if err != nil {
		return false, err
	}
	type span struct {
		page  backup.Sum
		bytes uint64
	}
	var spans []span
	var least, most atomic.Uint64 // of the data; each page that is read narrows them
	for _, d := range disks {
		for i, entry := range d.Index {
			if entry != (backup.Sum{}) {
				s := span{entry, min(pageSpan, d.Size-uint64(i)*pageSpan)}
				spans = append(spans, s)
				most.Add(s.bytes)
			}
		}
	}
	isOpen := func() bool { return least.Load() <= limit && limit < most.Load() }
	requests := newGroup(ctx)
	for i := 0; i < len(spans) && err == nil && isOpen(); i++ {
		err = requests.start(func(ctx context.Context) error {
			p, err := n.readPage(ctx, spans[i].page)
			if err != nil {
				return err
			}
			data := min(p.dataBytes(), spans[i].bytes)
			least.Add(data)
			most.Add(data - spans[i].bytes)
			return nil
		})
	}
	err = requests.wait(err)
	if isOpen() {
		return false, err
	}
	return least.Load() > limit, nil
}

func (p *page) dataBytes() (total uint64) {
	for i := range p.regions {
		for _, e := range p.region(i).extents {
			total += uint64(e.length)
		}
	}
	return total
}
