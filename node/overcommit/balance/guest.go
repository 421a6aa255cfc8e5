package balance

const (
	// guestHeadroom is the least that a balloon leaves a guest beyond what it uses.
	guestHeadroom = 64 << 20
	// balloonStep is the least that is worth asking for.
	balloonStep = 16 << 20
	// hotAddStep is the unit in which a guest grows.
	hotAddStep = 64 << 20
)

// comfortable is the RAM with which the guest runs without reclaiming.
func (v *VM) comfortable() uint64 { return max(v.buffered(v.used()), v.used()+guestHeadroom) }

// sizeBalloon deflates at once, and inflates only while that is safe and useful.
func (p *Plan) sizeBalloon(n *Node, v *VM) {
	keep := max(p.Target, v.comfortable())
	most := less(v.Size, keep)
	switch {
	case !v.Deflates:
		p.Balloon = 0
	case most < p.Balloon:
		p.Balloon = less(most, balloonStep) // so that a guest that grows slowly is not followed page by page
	case !n.Reclaiming:
		if less(n.Free, p.Balloon) > n.Pool/4 { // the node could bear the guest's use of it
			n.Free, p.Balloon = n.Free-p.Balloon, 0
		}
	case !v.Fresh || p.history.barred(n.Now):
	case n.Free < n.Pool/50 || v.Swapped > 0: // a guest may touch the pages before it gives them
	case v.Resident < keep+balloonStep: // it would give only pages that have no frame
	case less(p.Balloon, v.Balloon) < balloonStep && most-p.Balloon >= 2*balloonStep:
		p.shrinks(n.Now)
		p.Balloon += (most - p.Balloon) / 2
	}
}

// wantedSize grows the guest with what it uses. It never shrinks it: a guest could not undo that
// when it runs out of memory.
func (v *VM) wantedSize(balloon uint64) uint64 {
	want := v.comfortable()
	if !v.Fresh || !v.CanHotAdd || balloon > 0 || want <= v.Requested {
		return v.Requested
	}
	return min(v.Requested+(want-v.Requested+hotAddStep-1)/hotAddStep*hotAddStep, v.Max)
}
