package pool

import (
	"errors"
	"slices"
	"sync/atomic"
)

// Judge tells a mirror below an elastic pool which of its copies of a metadata block is right. This has to happen in
// the mirror: the pool sees only one copy, and cannot tell a damaged last block of its journal from one that was never
// written.
//
// Copies also differ after a crash. The write was then never acknowledged, so both the old and the new block are valid
// choices.
type Judge struct {
	layout layout
	id     atomic.Pointer[[16]byte] // the pool's ID: nil until a superblock is ranked, zero if two superblocks disagree
}

// NewJudge returns a judge for one pool with the given extent size.
func NewJudge(extent uint64) *Judge {
	l, _ := planElastic(extent, [16]byte{}) // an existing pool has a valid extent size
	return &Judge{layout: l}
}

// Next returns the first range of metadata that ends after an offset.
func (j *Judge) Next(offset uint64) (start, end uint64) {
	size := j.layout.groupBytes()
	start = (offset + size - groupHead) / size * size
	return start, start + groupHead
}

// Rank rates a copy of a 4096-byte metadata block. A damaged or blank block gets 0, and a newer block ranks higher than
// an older one.
func (j *Judge) Rank(offset uint64, b []byte) uint64 {
	if slices.Contains(superblocks[:], offset) {
		return j.rankSuperblock(b)
	}
	l, known := j.layout, j.id.Load()
	l.id = [16]byte(b[36:52])
	if known != nil {
		l.id = *known
	}
	_, n, ok := l.blockAt(offset)
	switch h, whole := l.parseBlock(b, n); {
	case !ok || !whole:
		return 0
	case known == nil: // the block may belong to another pool, so its generation cannot be compared
		return 1
	default:
		return 1 + h.generation>>32
	}
}

func (j *Judge) rankSuperblock(b []byte) uint64 {
	const plain, withPartials, newerFormat = 1, 2, 3
	l, err := parseElastic(b)
	switch {
	case errors.Is(err, ErrNewer):
		return newerFormat
	case err != nil:
		return 0
	case !j.id.CompareAndSwap(nil, &l.id) && *j.id.Load() != l.id:
		j.id.Store(new([16]byte))
	}
	if l.partial {
		return withPartials
	}
	return plain
}
