package balance

import "time"

const (
	// Demand falls when the need has been lower by 1/fallShare for fallDelay.
	fallShare = 20
	fallDelay = 30 * time.Second
	// Distress within blameTime after a VM was shrunk undoes that, and bars shrinking for a time that
	// doubles from firstBar to lastBar. It is firstBar again after twice lastBar without.
	blameTime = time.Minute
	firstBar  = time.Minute
	lastBar   = 16 * time.Minute
	// distressBytes a second are refaulted, swapped in or taken from the balloon by a VM that is too small.
	distressBytes = 1 << 20
	// A VM that refaults claimBytes in a second claims its share for claimTime. So does one that waits for
	// claimStall in a second of refaults, since slow swap allows only a few.
	claimBytes = 128 << 10
	claimStall = 100 * time.Millisecond
	claimTime  = 5 * time.Minute
)

// history keeps the balancer from oscillating.
type history struct {
	low      bool // the need is below the demand,
	lowSince time.Duration

	shrunk                      bool // a step can be undone:
	shrunkAt                    time.Duration
	demandBefore, balloonBefore uint64

	bar, barredUntil time.Duration
	claimedUntil     time.Duration

	// The VM's figures of the last round.
	seen                               bool
	refaulted, refaults, swapIn, given uint64
	stalled                            time.Duration
}

func (h *history) barred(now time.Duration) bool { return now < h.barredUntil }

// shrinks notes a step downwards that is about to be made. Steps that follow each other are undone together.
func (p *Plan) shrinks(now time.Duration) {
	h := &p.history
	if !h.shrunk || now-h.shrunkAt > fallDelay {
		h.demandBefore, h.balloonBefore = p.Demand, p.Balloon
	}
	h.shrunk, h.shrunkAt = true, now
}

// watch undoes the last shrinking of a VM that suffers from it.
func (p *Plan) watch(now time.Duration, v *VM) {
	h := &p.history
	refaults := less(v.Refaulted, h.refaulted)
	if refaults >= claimBytes || refaults > 0 && v.Stalled-h.stalled >= claimStall {
		h.claimedUntil = now + claimTime
	}
	p.ClaimsShare, h.stalled = now < h.claimedUntil, v.Stalled
	deflated := less(min(h.given, p.Balloon), v.Balloon) >= distressBytes
	distress := h.seen && (deflated || refaults >= distressBytes && refaults > h.refaults || v.Fresh && less(v.SwapIn, h.swapIn) >= distressBytes)
	h.seen = true
	h.refaulted = v.Refaulted
	h.refaults = refaults
	h.given = v.Balloon
	if v.Fresh {
		h.swapIn = v.SwapIn
	}
	if deflated {
		p.Balloon = v.Balloon / 2 // or its driver would fill it again
	}
	if !distress || !deflated && (!h.shrunk || now-h.shrunkAt > blameTime) {
		return
	}
	if h.shrunk {
		p.Demand, p.Balloon, h.shrunk = max(p.Demand, h.demandBefore), min(p.Balloon, h.balloonBefore), false
	}
	switch {
	case h.barred(now):
	case h.bar == 0 || now-h.barredUntil > 2*lastBar:
		h.bar = firstBar
	default:
		h.bar = min(2*h.bar, lastBar)
	}
	h.barredUntil = now + h.bar
}

// follow raises the demand to the need at once, and lowers it late, by half the gap in each round.
func (p *Plan) follow(now time.Duration, need uint64) {
	h := &p.history
	switch {
	case need >= p.Demand-p.Demand/fallShare:
		p.Demand, h.low = max(p.Demand, need), false
	case !h.low:
		h.low, h.lowSince = true, now
	case now-h.lowSince >= fallDelay && !h.barred(now):
		p.shrinks(now)
		p.Demand -= (p.Demand - need) / 2
	}
}
