package nucleus

import "ringo/nucleus/reg"

// refiner measures the TSC over a longer time: from the first window on until the
// other processors have started, and until a second later (RefineWall).
type refiner struct {
	source timeSource
	first  clockSample
	hz     uint64 // as it was measured
}

var refinement refiner

// refine returns the frequency by a later sample, or 0 if that is too early or does not fit. How often
// the source has counted through follows from what is known already.
func (r *refiner) refine(now clockSample) uint64 {
	passed := now.tsc - r.first.tsc
	if r.hz == 0 || passed < r.hz/50 {
		return 0
	}
	hz := r.measure(now)
	if max(hz, r.hz)-min(hz, r.hz) > r.hz/400 {
		return 0
	}
	return hz
}

// measure returns the frequency by a later sample, whether it fits or not, or 0.
func (r *refiner) measure(now clockSample) uint64 {
	passed := now.tsc - r.first.tsc
	ticks := mulDiv(passed, r.source.hz, r.hz)
	ticks += uint64(int64((now.count-r.first.count-ticks)<<r.unused()) >> r.unused())
	if ticks == 0 {
		return 0
	}
	return mulDiv(passed, r.source.hz, ticks)
}

// unused returns 64 minus the width of the source's counter.
func (r *refiner) unused() uint {
	n := uint(0)
	for m := r.source.mask; m>>63 == 0; m <<= 1 {
		n++
	}
	return n
}

// refineTSC corrects the frequency before Go runs, for which it does not change.
func refineTSC() {
	r := &refinement
	if r.hz == 0 || r.source.down || reg.TimerIsClock() { // the PIT may have counted to its end
		return
	}
	if hz := r.refine(sampleClocks(&r.source)); hz != 0 {
		setTSCFrequency(hz)
		measuredHz = hz
	}
}
