package poolsim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/pool"
)

// checkLoneLUN reads a LUN as a forced adoption would that has no other. Each VM's volume must be refused, or be in
// a state that it once had.
func (w *world) checkLoneLUN(name string) {
	s, disk := w.cluster.Log.State(), w.luns[name].Clone(name).Inspect()
	l, p := lunNamed(s, name), s.Pools[poolName]
	if l == nil || name == w.rotting() || w.mayHaveLostBlocks() { // it verifies no checksums
		return
	}
	contents := map[string]*content{}
	for _, v := range w.vms {
		contents[v.volume] = v.content
	}
	lun := func(catalog.ID) block.Disk { return disk }
	found, err := slab.Rebuild(p, []*catalog.LUN{l}, lun, func(data block.Disk) (bool, error) {
		inner, err := pool.OpenElastic(data, pool.Elastic{ReadOnly: true})
		return err == nil && inner.Close() == nil, nil
	})
	w.must(err)
	for _, f := range found {
		for _, g := range f.Legs {
			if g.State != catalog.Current || contents[f.Name] == nil || f.Base != 0 || len(f.Unreadable) > 0 {
				continue
			}
			leg := slab.NewLeg(p, f.ID, g.Number)
			leg.SetRuns(g.Runs, lun)
			leg.SetLayout(slab.LayoutOf(p, &f.Description))
			inner, err := pool.OpenElastic(w.decrypted(p, &f.Volume, leg.Data()), pool.Elastic{ReadOnly: true})
			w.must(err)
			d, err := inner.Volume("disk")
			w.must(err)
			if err := contents[f.Name].wasOnce(d); err != nil {
				w.broken("an adoption of %s alone takes leg %d of %s, where %v", name, g.Number, f.Name, err)
			}
			w.must(d.Close())
			w.must(inner.Close())
		}
	}
}

// wasOnce requires that a disk has no foreign data, and all that was durable when its newest write began.
func (c *content) wasOnce(d block.Disk) error {
	stamps, newest := map[uint64]uint64{}, uint64(0)
	var want [sectorSize]byte
	buffer := make([]byte, extentSectors*sectorSize)
	for at, n := d.NextData(0); n > 0; at, n = d.NextData(at) {
		data := buffer[:min(n, uint64(len(buffer)))]
		if err := block.ReadAt(d, data, at); err != nil {
			return err
		}
		for ; len(data) > 0; at, data = at+sectorSize, data[sectorSize:] {
			stamp := binary.LittleEndian.Uint64(data)
			fillSector(want[:], at/sectorSize, stamp)
			if !bytes.Equal(want[:], data[:sectorSize]) {
				return fmt.Errorf("sector %d has foreign data: %x", at/sectorSize, data[:24])
			}
			if stamp != 0 {
				stamps[at/sectorSize], newest = stamp, max(newest, stamp)
			}
		}
	}
	for _, sector := range slices.Sorted(maps.Keys(c.cells)) {
		x, has := c.cells[sector], stamps[sector]
		for _, s := range x.settled {
			if s.before < newest && has < s.stamp && (has != 0 || !x.zeroed) {
				return fmt.Errorf("sector %d has write %d, although %d was durable before %d began", sector, has, s.stamp, newest)
			}
		}
	}
	return nil
}
