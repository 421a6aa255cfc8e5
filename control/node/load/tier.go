package load

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/memory/budget"
)

const (
	monthStep, monthSize = 4 * time.Hour, 31 * 6
	yearStep, yearSize   = 24 * time.Hour, 366

	// tierTrackBytes is the heap of a tierTrack without its columns, with a map entry and the selector.
	tierTrackBytes = 512 + 128
	// clockPatience is how long a clock may be behind the newest sample before it is believed. A node can boot with a
	// clock that is years slow, until it hears of a time server.
	clockPatience = 24 * time.Hour
	// leapPatience is the same for a clock that is so far ahead that over a quarter of the samples would go. It is
	// shorter, since the node may really have been off for that long.
	leapPatience = time.Hour
)

// tier keeps the means of a month or a year.
//
// Its samples are the steps of the wall clock since 1970, called slots. So a restart needs no bookkeeping, and the
// samples of all nodes on which a VM has run add up. Time in which the node or the VM was off counts as no load.
type tier struct {
	step time.Duration
	size int // slots that it keeps
	heap *budget.Account

	began, until time.Time             // of all that was added; zero before that
	doubted      time.Duration         // for how long the clock has not been believed
	tracks       map[string]*tierTrack // by selector; the node's is ""
}

// tierTrack is the part of a tier for one VM. A figure that has always been 0 takes no memory.
type tierTrack struct {
	last    int                 // the newest slot in which the VM was on
	open    figures             // sums over the newest slot, each weighted by its seconds
	columns [numFigures][]gauge // rings of the means of the earlier slots
}

// figures holds what a point and a dynamicPoint do, in that order. The latency is multiplied by the IOPS, so that
// its mean is that of all requests.
type figures [numFigures]float64

const (
	numFigures = len(point{}) + len(dynamicPoint{})
)

func figuresOf(l v1.Load) figures {
	f := figures{l.CPU, float64(l.Memory), l.Read, l.Written, l.Received, l.Sent, l.IOPS, l.Latency * microseconds * l.IOPS}
	if l.Dynamic != nil {
		for i, figure := range plotted(l.Dynamic) {
			f[len(point{})+i] = float64(*figure)
		}
	}
	return f
}

func (t *tier) slotOf(at time.Time) int { return int(max(at.Unix(), 0) / int64(t.step.Seconds())) }

func (t *tier) newest() int { return t.slotOf(t.until) }

// secondsUntil returns how much of the newest slot lies between the tier's beginning and a time.
func (t *tier) secondsUntil(at time.Time) float64 {
	return max(min(at.Sub(t.startOf(t.newest())), at.Sub(t.began)).Seconds(), 1)
}

func (t *tier) startOf(slot int) time.Time { return time.Unix(int64(slot)*int64(t.step.Seconds()), 0) }

// add takes the mean load of the period that has ended at l.Time.
func (t *tier) add(l v1.Loads, period time.Duration) {
	now := l.Time.Round(0) // the wall clock counts, not the monotonic one
	if t.tracks == nil {
		t.tracks = map[string]*tierTrack{}
		t.until = now
		t.began = now.Add(-min(period, now.Sub(t.startOf(t.newest()))))
	}
	if !t.follow(now, period) {
		return
	}
	seconds := min(period.Seconds(), t.secondsUntil(now))
	t.count("", l.Node, seconds)
	for selector, x := range l.VMs {
		t.count(selector, x, seconds)
	}
	if extra := len(t.tracks) - 1 - maxHistories; extra > 0 {
		all := t.selectorsByAge()
		for _, selector := range all[len(all)-extra:] {
			t.drop(selector)
		}
	}
}

// follow moves the tier's end to a time. It reports false while it does not believe that.
func (t *tier) follow(now time.Time, period time.Duration) bool {
	switch slots := t.slotOf(now) - t.newest(); {
	case slots > 0:
		t.doubted += period
		if slots > t.size/4 && t.doubted <= leapPatience {
			return false
		}
		t.advance(slots)
	case slots < 0:
		t.doubted += period
		if t.doubted < clockPatience {
			return false
		}
		t.shift(slots)
	}
	t.doubted = 0
	if now.After(t.until) {
		t.until = now
	}
	return true
}

func (t *tier) count(selector string, l v1.Load, seconds float64) {
	track := t.tracks[selector]
	if track == nil {
		track = t.newTrack(selector)
	}
	track.last = t.newest()
	for i, x := range figuresOf(l) {
		track.open[i] += x * seconds
	}
}

func (t *tier) newTrack(selector string) *tierTrack {
	track := &tierTrack{}
	t.tracks[strings.Clone(selector)] = track // the selector may be part of a larger text
	t.heap.Force(tierTrackBytes)
	return track
}

// advance closes the newest slot, and empties those that follow it.
func (t *tier) advance(slots int) {
	closed := t.newest()
	seconds := t.secondsUntil(t.startOf(closed + 1))
	for selector, track := range t.tracks {
		if closed+slots-track.last >= t.size {
			t.drop(selector)
			continue
		}
		for figure, sum := range track.open {
			t.put(track, figure, closed, newGauge(sum/seconds))
			for slot := closed + 1; slot <= closed+slots; slot++ {
				t.put(track, figure, slot, 0)
			}
		}
		track.open = figures{}
	}
}

// shift moves all samples into the past by -slots.
func (t *tier) shift(slots int) {
	by := -slots % t.size
	for _, track := range t.tracks {
		track.last += slots
		for _, ring := range track.columns {
			if ring != nil {
				copy(ring, slices.Concat(ring[by:], ring[:by]))
			}
		}
	}
	t.began = t.began.Add(time.Duration(slots) * t.step)
	t.until = t.until.Add(time.Duration(slots) * t.step)
}

func (t *tier) put(track *tierTrack, figure, slot int, g gauge) {
	if track.columns[figure] == nil && g != 0 {
		track.columns[figure] = slices.Grow([]gauge(nil), t.size)[:t.size]
		t.heap.Force(ringBytes(track.columns[figure]))
	}
	if ring := track.columns[figure]; ring != nil {
		ring[slot%t.size] = g
	}
}

func ringBytes(ring []gauge) uint64 { return 2 * uint64(cap(ring)) }

// get returns a figure's mean in a slot; 0 if the tier does not have that.
func (t *tier) get(track *tierTrack, figure, slot int) gauge {
	switch newest := t.newest(); {
	case slot == newest:
		return newGauge(track.open[figure] / t.secondsUntil(t.until))
	case slot > newest, slot <= newest-t.size, slot < 0, track.columns[figure] == nil:
		return 0
	}
	return track.columns[figure][slot%t.size]
}

func (t *tier) drop(selector string) {
	track := t.tracks[selector]
	if track == nil {
		return
	}
	delete(t.tracks, selector)
	t.heap.Give(tierTrackBytes)
	for _, ring := range track.columns {
		t.heap.Give(ringBytes(ring))
	}
}

// refile hands the track under a VM's name over to the selector that the VM has got. Without one it drops the track.
func (t *tier) refile(name, selector string) {
	if track := t.tracks[name]; track != nil && selector != "" && t.tracks[selector] == nil {
		t.tracks[selector] = track
		delete(t.tracks, name)
	}
	t.drop(name)
}

// selectorsByAge lists the tracks, those that were on last first. The node's is the very first.
func (t *tier) selectorsByAge() []string {
	return slices.SortedFunc(maps.Keys(t.tracks), func(a, b string) int {
		return cmp.Or(cmp.Compare(t.tracks[b].last, t.tracks[a].last), cmp.Compare(a, b))
	})
}

func (t *tier) extent() extent {
	return extent{until: t.until, newest: t.newest(), selectors: slices.Sorted(maps.Keys(t.tracks))}
}

func (t *tier) fill(s *v1.Series, selector string, newest int) {
	track, n := cmp.Or(t.tracks[selector], &tierTrack{}), 0
	if t.tracks != nil {
		n = max(min(newest-t.slotOf(t.began)+1, t.size), 0)
	}
	pick := func(list *[]float32, figure int) {
		*list = slices.Grow((*list)[:0], t.size)[:n]
		for i := range n {
			(*list)[i] = t.get(track, figure, newest-n+1+i).value()
		}
	}
	for figure, list := range lists(s) {
		pick(list, figure)
	}
	for i, iops := range s.IOPS {
		if iops > 0 {
			s.Latency[i] /= iops * microseconds
		}
	}
	const size = len(point{}) // the figure that every dynamic VM has
	if track.columns[size] == nil && track.open[size] == 0 {
		s.Dynamic = nil
		return
	}
	s.Dynamic = cmp.Or(s.Dynamic, &v1.DynamicSeries{})
	for i, list := range dynamicLists(s.Dynamic) {
		pick(list, len(point{})+i)
	}
}
