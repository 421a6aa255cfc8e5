package loop

import (
	"ringo/vcpu"
	"ringo/x86"
)

// TakeRequests takes what other CPUs asked for. do has the bits RequestFlush and
// RequestNMIs of what the backend is to do. toGo is RequestINIT, RequestSIPI or
// RequestExit if Go has to act, upon which what was not looked at stays for the
// next time, or 0.
func TakeRequests(a *vcpu.Area) (do, toGo uint32) {
	waits := a.Activity == uint32(x86.ActivityWaitSIPI)
	do = take(a, vcpu.RequestFlush) | take(a, vcpu.RequestNMIs)
	// A processor that waits for a start-up IPI ignores INIT, and any other
	// ignores the start-up IPI.
	if take(a, vcpu.RequestINIT) != 0 && !waits {
		return do, vcpu.RequestINIT
	}
	if take(a, vcpu.RequestSIPI) != 0 && waits {
		return do, vcpu.RequestSIPI
	}
	return do, take(a, vcpu.RequestExit)
}

// TakeRequestsBehindINIT takes the requests of a vCPU that holds an INIT back. A start-up IPI stays pending, since it
// must follow that INIT.
func TakeRequestsBehindINIT(a *vcpu.Area) (do, toGo uint32) {
	take(a, vcpu.RequestINIT)
	return take(a, vcpu.RequestFlush|vcpu.RequestNMIs), take(a, vcpu.RequestExit)
}

// take takes requests and gives the bits of those that were there.
func take(a *vcpu.Area, bits uint32) uint32 {
	if a.Request.Load()&bits == 0 {
		return 0
	}
	return a.Request.And(^bits) & bits
}
