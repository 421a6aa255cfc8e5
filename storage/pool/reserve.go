package pool

import (
	"cmp"
	"fmt"
	"io"

	"ringo/api/errcode"
	"ringo/storage/block"
	"ringo/storage/layer"
	"ringo/storage/sparse"
)

// ErrReserve says that an import has stopped at the space that is kept for running VMs. It is a
// block.ErrNoSpace.
var ErrReserve = errcode.NoSpace.Wrap(
	fmt.Errorf("%w: the rest of the pool is reserved for the writes of running VMs", block.ErrNoSpace),
	"delete volumes, or take a larger pool; the space of this copy is free again")

// ImportReserve returns how many bytes of a capacity the import of a Foreign stream leaves free.
func ImportReserve(capacity uint64) uint64 { return min(capacity/20, 16<<30) }

// Foreign is the source of an import or of Stage that comes from outside the pool, and may expand to any
// size. The import fails with ErrReserve before the pool is full.
type Foreign struct{ io.Reader }

// SkipZeroes implements sparse.Skipper.
func (f Foreign) SkipZeroes(unit uint64) uint64 { return sparse.SkipZeroes(f.Reader, unit) }

// checkReserve fails if another extent of a foreign stream would come out of the reserve. The reserve of an elastic
// pool is enforced by its owner instead.
func (p *Pool) checkReserve(r io.Reader) error {
	if p.isNearReserve(r, 0) {
		return ErrReserve
	}
	return nil
}

// checkReserveBehind is checkReserve for an import whose last writes may not have taken their space yet.
func (p *Pool) checkReserveBehind(out *layer.Stream, r io.Reader) error {
	if !p.isNearReserve(r, layer.MaxBehind+2*p.extent) {
		return nil
	}
	return cmp.Or(out.Wait(), p.checkReserve(r))
}

// isNearReserve reports whether another extent would come out of the reserve, once so many more bytes are taken.
func (p *Pool) isNearReserve(r io.Reader, more uint64) bool {
	if _, foreign := r.(Foreign); !foreign || p.elastic != nil {
		return false
	}
	all, free := p.Space()
	return free < ImportReserve(all)/p.extent*p.extent+p.extent+more
}
