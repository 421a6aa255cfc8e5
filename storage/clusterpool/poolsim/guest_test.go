package poolsim

import (
	"errors"
	"maps"
	"slices"
	"time"

	"ringo/storage/block"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

const (
	extentSectors = 128
	volumeSize    = 4 << 20
)

// guest is one instance of a VM, which writes and reads its volume.
type guest struct {
	*vm
	machine *machine
	node    *pooltest.Node
	disk    *clusterpool.Disk
	content *content

	doomed     bool // its node has lost the VM or its power, so its requests may fail
	superseded bool // another instance has opened the volume
	paused     bool
	ended      bool
	closed     bool
	inUse      map[uint64]bool // sectors with a request in flight
	flying     int
	failed     bool // a write of it has failed, and may still land
}

func (v *vm) newGuest(m *machine, n *pooltest.Node, d *clusterpool.Disk) *guest {
	g := &guest{vm: v, machine: m, node: n, disk: d, content: v.content, doomed: m.node != n, inUse: map[uint64]bool{}}
	v.guest, v.guests = g, append(v.guests, g)
	pause := pick(v.world, 300*time.Millisecond, 2*time.Second, 8*time.Second)
	for range 3 {
		go func() {
			for ; !g.ended; time.Sleep(pause/50 + g.upTo(pause)) {
				if !g.paused {
					g.flying++
					g.request()
					g.flying--
				}
			}
		}()
	}
	return g
}

func (g *guest) request() {
	w := g.world
	extents := g.disk.Info().Size / sectorSize / extentSectors
	first, count := pick(w, w.Uint64N(4), w.Uint64N(extents))*extentSectors, uint64(extentSectors)
	op := pick(w, block.Write, block.Write, block.Write, block.Write, block.Read, block.Read, block.Flush, block.WriteZeroes)
	if op == block.Write || op == block.Read && !w.oneIn(8) {
		first, count = first+pick[uint64](w, 0, 1, 8, 124), 1+w.Uint64N(4)
	}
	if op == block.Flush {
		done := g.content.flush()
		if g.do(&block.Request{Op: op}) && !g.superseded {
			done()
		}
		return
	}
	for sector := range g.inUse {
		if sector/extentSectors == first/extentSectors && (count == extentSectors || sector >= first && sector < first+count) {
			return
		}
	}
	for i := range count {
		g.inUse[first+i] = true
	}
	r := &block.Request{Op: op, Offset: first * sectorSize, Length: count * sectorSize}
	if op != block.WriteZeroes {
		r.Pieces = [][]byte{make([]byte, r.Length)}
	}
	if op == block.Read {
		g.read(r, first)
	} else {
		g.write(r, first, count)
	}
	for i := range count {
		delete(g.inUse, first+i)
	}
}

func (g *guest) read(r *block.Request, first uint64) {
	done := g.content.read(first)
	if g.do(r) && !g.doomed {
		if err := done(r.Pieces[0], !g.failed); err != nil && !g.rot.excused {
			g.broken("%s on %s: %v", g.volume, g.node.Name, err)
		}
	}
}

func (g *guest) write(r *block.Request, first, count uint64) {
	stamp, late := uint64(0), g.superseded
	r.FUA, r.Unmap = g.oneIn(3), g.oneIn(2)
	if r.Op == block.Write {
		g.stamps++
		stamp = g.stamps
		for i := range count {
			fillSector(r.Pieces[0][i*sectorSize:], first+i, stamp)
		}
	}
	if late {
		if g.do(r) && stamp != 0 {
			g.broken("%s on %s has written after its successor has opened the volume", g.name, g.node.Name)
		}
		return
	}
	done := g.content.write(first, count, stamp)
	if !g.do(r) {
		g.failed = true
	} else if !g.superseded {
		done(r.FUA)
	}
}

// do runs a request, and reports whether it has succeeded.
func (g *guest) do(r *block.Request) bool {
	err := block.Do(g.disk, r)
	switch {
	case err == nil, g.doomed, g.paused && errors.Is(err, block.ErrAborted):
	case errors.Is(err, block.ErrNoSpace) && g.wasFull:
	case errors.Is(err, block.ErrMedium) && g.faults.bad != "" && g.wasAlone:
	default:
		g.broken("%s on %s has an error: %v", g.volume, g.node.Name, err)
	}
	return err == nil
}

// pause returns when the guest has no request in flight. A VM that is paused aborts them.
func (g *guest) pause() {
	g.paused = true
	for wait := 100 * time.Microsecond; g.flying > 0; wait = min(2*wait, time.Second) {
		g.disk.Abort(all)
		time.Sleep(wait)
	}
}

// end destroys the instance.
func (g *guest) end() {
	if g.ended {
		return
	}
	g.doomed, g.ended = true, true
	g.disk.Sever()
	g.pause()
	_ = g.disk.Close() // what it had flushed is all that counts
	g.closed = true
}

// verify reads all extents that were ever written.
func (c *content) verify(d block.Disk) (failed, wrong error) {
	extents := map[uint64]bool{}
	for sector := range c.cells {
		extents[sector/extentSectors] = true
	}
	data := make([]byte, extentSectors*sectorSize)
	for _, extent := range slices.Sorted(maps.Keys(extents)) {
		done := c.read(extent * extentSectors)
		if at := extent * extentSectors * sectorSize; at >= d.Info().Size {
			clear(data) // a growth that a crash has cut short is left to the next owner
		} else if err := block.ReadAt(d, data, at); err != nil {
			return err, nil
		}
		if err := done(data, false); err != nil {
			return nil, err
		}
	}
	return nil, nil
}
