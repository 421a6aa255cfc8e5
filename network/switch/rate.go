package vswitch

import (
	"math"
	"sync/atomic"
	"time"
)

// Rate limits frames by their bytes. The zero value does not limit.
type Rate struct {
	Bytes uint64 // a second
	Burst uint64 // bytes that may come at once after a pause
}

// bucket holds a port to a rate. One number says all: until when the frames that
// have passed fill the rate.
type bucket struct {
	perSecond float64
	ahead     int64 // nanoseconds by which that may lie in the future
	until     atomic.Int64
}

func (b *bucket) set(r Rate) {
	b.perSecond = float64(r.Bytes)
	b.ahead = b.time(r.Burst)
}

// time is how long the rate takes for so many bytes.
func (b *bucket) time(bytes uint64) int64 {
	if b.perSecond == 0 {
		return 0
	}
	return int64(min(float64(bytes)/b.perSecond*float64(time.Second), math.MaxInt64/4))
}

// take reports whether a frame may pass now. One that comes within the burst passes
// whole and is paid for by those after it, so no frame is too large for ever.
func (b *bucket) take(now int64, bytes int) bool {
	if b.perSecond == 0 {
		return true
	}
	cost := b.time(uint64(bytes))
	for {
		until := b.until.Load()
		if until-now > b.ahead {
			return false
		}
		if b.until.CompareAndSwap(until, max(until, now)+cost) {
			return true
		}
	}
}
