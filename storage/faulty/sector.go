package faulty

import "ringo/storage/block"

// WithSector gives a disk larger sectors, and refuses requests for parts of them.
func WithSector(d block.Disk, sector uint32) block.Disk { return &largeSectors{d, sector} }

type largeSectors struct {
	block.Disk
	sector uint32
}

func (d *largeSectors) Info() block.Info {
	i := d.Disk.Info()
	i.Sector, i.Physical = d.sector, d.sector
	return i
}

func (d *largeSectors) NextData(at uint64) (start, length uint64) {
	unit := uint64(d.sector)
	start, length = d.Disk.NextData(at)
	end := (start + length + unit - 1) / unit * unit
	start = max(start/unit*unit, min(at, start))
	return start, end - start
}

func (d *largeSectors) Submit(queue int, batch []*block.Request) {
	info := d.Info()
	for i, r := range batch {
		if err := info.Check(r); err != nil {
			r.Finish(err, false)
			continue
		}
		d.Disk.Submit(queue, batch[i:i+1])
	}
}
