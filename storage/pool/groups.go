package pool

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"ringo/storage/block"
)

// The disk of an elastic pool is a row of groups, of which the last one may be cut short. A group
// is a head and then extents. Each head has a share of both journal areas, twice, so the journal
// grows with the data. The first head also has the superblocks.

const (
	groupHead   = 256 << 10
	shareBlocks = 15 // of one copy of an area, in a head
)

// superblocks are the offsets of the two copies of the layout.
var superblocks = [2]uint64{0, groupHead - unit}

// planElastic sizes the groups so that heads take under 1 % with extents of 64 KiB and more.
func planElastic(extent uint64, id [16]byte) (layout, error) {
	if err := checkExtent(extent); err != nil {
		return layout{}, err
	}
	return layout{
		version: versionElastic, id: id, extent: extent, extents: maxExtents - 1, area: shareBlocks, first: groupHead,
		group: uint32(min(max(32<<20/extent, 64), 512)),
	}, nil
}

// parseElastic reads a superblock.
func parseElastic(b []byte) (layout, error) {
	v, err := parseVersion(b, versionElastic)
	if err != nil {
		return layout{}, err
	}
	if v != versionElastic {
		return layout{}, fmt.Errorf("%w that can grow: this one has version %d", ErrNoPool, v)
	}
	l, err := planElastic(binary.LittleEndian.Uint64(b[40:]), [16]byte(b[16:32]))
	l.partial = hasPartialFlag(b)
	if err != nil || string(l.format()) != string(b) {
		return layout{}, fmt.Errorf("%w: its layout is impossible", ErrDamaged)
	}
	return l, nil
}

// readElastic takes the first superblock or the second.
func readElastic(c *blockCache) (l layout, first error) {
	for _, at := range superblocks {
		b, err := c.at(at)
		if err == nil {
			l, err = parseElastic(b)
		}
		if err == nil || errors.Is(err, ErrNewer) {
			return l, err
		}
		if first == nil || errors.Is(first, ErrNoPool) {
			first = err
		}
	}
	return l, first
}

func (l *layout) groupBytes() uint64 { return groupHead + uint64(l.group)*l.extent }

// groupsIn returns the number of whole heads in a disk of a size.
func (l *layout) groupsIn(size uint64) uint64 {
	return min((size+l.groupBytes()-groupHead)/l.groupBytes(), maxExtents)
}

// headsEnd returns the size of the smallest disk with a number of heads.
func (l *layout) headsEnd(groups uint64) uint64 { return (groups-1)*l.groupBytes() + groupHead }

// areaBlocks returns the length of a journal area on a disk of a size.
func (l *layout) areaBlocks(size uint64) uint32 { return uint32(l.groupsIn(size) * shareBlocks) }

// extentsIn returns the number of whole extents in a disk of a size.
func (l *layout) extentsIn(size uint64) uint32 {
	rest := max(size%l.groupBytes(), groupHead) - groupHead
	return uint32(min(size/l.groupBytes()*uint64(l.group)+rest/l.extent, uint64(l.extents)))
}

// blockOffset returns where a copy of a journal block lies.
func (l *layout) blockOffset(area, side int, n uint32) uint64 {
	inHead := 1 + uint64(side)*groupHead/2/unit + uint64(area)*shareBlocks + uint64(n%shareBlocks)
	return uint64(n/shareBlocks)*l.groupBytes() + inHead*unit
}

// blockAt returns the journal area and the block number at an offset: the inverse of blockOffset. ok is false if no
// journal block lies there.
func (l *layout) blockAt(offset uint64) (area int, n uint32, ok bool) {
	inHead := offset % l.groupBytes()
	i := inHead%(groupHead/2)/unit - 1
	return int(i / shareBlocks), uint32(offset/l.groupBytes()*shareBlocks + i%shareBlocks), inHead < groupHead && i < 2*shareBlocks
}

// requests returns the reads or FUA writes of both copies of an area's blocks from first on.
func (l *layout) requests(op block.Op, area int, first uint32, sides ...[]byte) (list []*block.Request) {
	for side, data := range sides {
		for n := first; len(data) > 0; {
			count := min(shareBlocks-n%shareBlocks, uint32(len(data)/unit))
			list = append(list, transfer(op, data[:count*unit], l.blockOffset(area, side, n)))
			n, data = n+count, data[count*unit:]
		}
	}
	return list
}

// transfer returns a read or a FUA write.
func transfer(op block.Op, data []byte, at uint64) *block.Request {
	return &block.Request{Op: op, Offset: at, Length: uint64(len(data)), Pieces: [][]byte{data}, FUA: op == block.Write}
}

// completions has room for all requests that complete to it.
type completions chan *block.Request

func (c completions) Complete(r *block.Request, _ bool) { c <- r }

// wait waits for n requests, and returns the first error.
func (c completions) wait(n int) (err error) {
	for range n {
		if r := <-c; r.Err != nil {
			err = cmp.Or(err, fmt.Errorf("%s of %d bytes at %d: %w", r.Op, r.Length, r.Offset, r.Err))
		}
	}
	return err
}

// doAll carries out requests in one round trip.
func doAll(d block.Disk, list []*block.Request) error {
	done := make(completions, len(list))
	for _, r := range list {
		r.Done = done
	}
	d.Submit(0, list)
	return done.wait(len(list))
}
