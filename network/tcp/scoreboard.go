package tcp

import (
	"slices"
	"sort"
	"time"
)

// maxBursts bounds those that are not acknowledged. SACK blocks may split them into twice as many, which
// still take less memory than the buffer.
func (s *sender) maxBursts() int { return int(min(s.buffer.size/minMSS, 4096)) }

// burst is data that was sent at once.
type burst struct {
	extent
	at                   time.Duration
	order                uint64 // of sending; the clock may not have advanced
	sacked, lost, resent bool   // lost ends when it is resent
}

func (b *burst) size() int64 { return b.to - b.from }

// scoreboard knows what has become of the data between una and nxt.
type scoreboard struct {
	all          []burst // from first on, without gaps
	first        int
	sends        uint64
	sacked, lost int64 // bytes

	// Of what has arrived: the burst that was sent last, its round-trip time, and the highest offset.
	newest     burst
	newestRTT  time.Duration
	highest    int64
	reordering int // how often the network was seen to reorder, up to a limit
}

func (f *scoreboard) bursts() []burst { return f.all[f.first:] }

func (f *scoreboard) sent(e extent, now time.Duration) {
	if len(f.all) == cap(f.all) && f.first > len(f.all)/2 {
		f.all, f.first = append(f.all[:0], f.bursts()...), 0
	}
	f.sends++
	f.all = append(f.all, burst{extent: e, at: now, order: f.sends})
}

// acknowledge drops what lies before an offset.
func (f *scoreboard) acknowledge(to int64, now time.Duration, rtt *roundTrip) {
	sample := time.Duration(-1)
	for f.first < len(f.all) && f.all[f.first].from < to {
		b := &f.all[f.first]
		end := min(b.to, to)
		if b.sacked {
			f.sacked -= end - b.from
		} else {
			f.arrived(b, end, now, rtt)
			if !b.resent {
				sample = now - b.at
			}
		}
		if b.from = end; b.from == b.to {
			f.first++
		}
	}
	if sample >= 0 {
		rtt.sample(sample)
	}
	if f.first == len(f.all) {
		f.all, f.first = f.all[:0], 0
	}
}

// arrived notes that a burst has arrived, up to an offset.
func (f *scoreboard) arrived(b *burst, to int64, now time.Duration, rtt *roundTrip) {
	if b.lost {
		f.lost -= to - b.from
	}
	if b.resent && (now-b.at < rtt.min-1 || f.reordering > 0 && now-b.at < rtt.smoothed) {
		return // the original, or it may be
	}
	if !b.resent && to < f.highest {
		f.reordering = max(f.reordering, 1)
	}
	f.highest = max(f.highest, to)
	if b.order > f.newest.order || b.order == f.newest.order && to > f.newest.to {
		f.newest.order, f.newest.to, f.newestRTT = b.order, to, now-b.at
	}
}

// reordered notes that a retransmission was needless.
func (f *scoreboard) reordered() { f.reordering = min(f.reordering+1, 64) }

// split makes a burst begin at an offset, and gives its index in all.
func (f *scoreboard) split(at int64) int {
	list := f.bursts()
	i := f.first + sort.Search(len(list), func(i int) bool { return list[i].to > at })
	if i == len(f.all) || f.all[i].from == at {
		return i
	}
	f.all = slices.Insert(f.all, i, f.all[i])
	f.all[i].to, f.all[i+1].from = at, at
	return i + 1
}

// sack notes a block that has arrived beyond a hole.
func (f *scoreboard) sack(e extent, now time.Duration, rtt *roundTrip) {
	from := f.split(e.from)
	for i, to := from, f.split(e.to); i < to; i++ {
		if b := &f.all[i]; !b.sacked {
			f.arrived(b, b.to, now, rtt)
			if !b.resent && i == to-1 {
				rtt.sample(now - b.at)
			}
			b.sacked, b.lost, f.sacked = true, false, f.sacked+b.size()
		}
	}
}

// markLost marks the bursts that the newest has overtaken by more than patience, and returns when the
// next will have been. It also joins bursts that have arrived, so that the list stays short.
func (f *scoreboard) markLost(now, patience time.Duration) (next time.Duration) {
	next = never
	kept := f.all[:0]
	for _, b := range f.bursts() {
		overtaken := b.order < f.newest.order || b.order == f.newest.order && b.to < f.newest.to
		switch due := b.at + f.newestRTT + patience; {
		case b.sacked && len(kept) > 0 && kept[len(kept)-1].sacked:
			kept[len(kept)-1].to = b.to
			continue
		case b.sacked || b.lost || !overtaken:
		case due <= now:
			f.lose(&b)
		default:
			next = min(next, due)
		}
		kept = append(kept, b)
	}
	f.all, f.first = kept, 0
	return next
}

func (f *scoreboard) lose(b *burst) {
	if !b.lost {
		b.lost, f.lost = true, f.lost+b.size()
	}
}

// markFirstLost marks the first segment. The peer has no SACK.
func (f *scoreboard) markFirstLost(mss int64) {
	b := f.all[f.first]
	f.split(min(b.from+mss, b.to))
	f.lose(&f.all[f.first])
}

// markLastLost marks the last segment that has not arrived; false if all have.
func (f *scoreboard) markLastLost(mss int64) bool {
	for _, b := range slices.Backward(f.bursts()) {
		if !b.sacked {
			i := f.split(max(b.to-mss, b.from))
			f.lose(&f.all[i])
			return true
		}
	}
	return false
}

// markAllLost does not rely on SACKs either, since a receiver may drop what it has reported.
func (f *scoreboard) markAllLost() {
	f.sacked = 0
	for i := range f.bursts() {
		b := &f.all[f.first+i]
		b.resent, b.sacked = b.resent || b.sacked, false // its acknowledgement is no sample
		f.lose(b)
	}
}

func (f *scoreboard) forgetLosses() {
	f.lost = 0
	for i := range f.bursts() {
		f.all[f.first+i].lost = false
	}
}

// resend returns the first lost bytes, at most n. There are some.
func (f *scoreboard) resend(n int64, now time.Duration) extent {
	i := f.first + slices.IndexFunc(f.bursts(), func(b burst) bool { return b.lost })
	if f.all[i].size() > n {
		f.split(f.all[i].from + n)
	}
	b := &f.all[i]
	f.sends++
	f.lost -= b.size()
	b.at = now
	b.order = f.sends
	b.lost = false
	b.resent = true
	return b.extent
}
