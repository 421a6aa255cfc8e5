package hvtest

import (
	"ringo/vcpu"
	"ringo/x86/asm"
)

// pollEnds: however a guest stops running, its queue is polled for a last time first. A guest that goes on is
// polled until the queue ends that.
func pollEnds(code func(*asm.Asm)) func(*rig) {
	return func(r *rig) {
		r.start(mode64, code)
		polls, ends := 0, 0
		r.cpus[0].Poll(func(last bool) bool {
			polls++
			if !last && polls < 3 {
				return true
			}
			ends++
			r.leave()
			return false
		})
		began := r.env.TSC()
		for r.run(0).Kind != vcpu.KindKick {
			want(r, "ends of polling before an exit", ends, 1)
		}
		want(r, "ends of polling", ends, 1)
		want(r, "it ended by itself", float64(r.env.TSC()-began) < patience.Seconds()*float64(r.env.TSCHz), true)
	}
}
