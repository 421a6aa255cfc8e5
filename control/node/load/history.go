package load

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
	"weak"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/memory/budget"
	"ringo/node/vm"
)

const (
	// historyBytesPerVM is the heap that the history of one VM takes: a track in its size class,
	// and a map entry with the name.
	historyBytesPerVM = 12288 + 256
	// historyBytesPerDynamicVM is the additional heap for a VM that has used dynamic memory.
	historyBytesPerDynamicVM = 10240
	// maxHistories is the number of VMs that can have a history: as many as a node can have, and the two
	// for its own load. The histories of VMs that are off or gone make room for new ones.
	maxHistories = bundle.MaxVMs + 2
)

// history keeps the last samples of the load: a ring buffer for each VM.
type history struct {
	samples int // ever; the newest is at (samples-1)%historySize
	until   time.Time
	node    *track
	vms     map[string]*track // by the VM's selector
	heap    *budget.Account   // is charged for vms
}

// track is the history of one VM, or of all.
type track struct {
	first   int       // first sample of the current run without gaps
	last    int       // latest sample with a value
	owner   *identity // for a VM without an ID; nil until claim has seen it
	values  [historySize]point
	dynamic *[historySize]dynamicPoint // nil until a sample has dynamic memory
}

// point holds the figures of a v1.Load, in the order in which the function lists returns them.
type point [8]gauge

// dynamicPoint holds the figures of a v1.DynamicMemory, in the order in which the function plotted returns them.
type dynamicPoint [7]gauge

func lists(s *v1.Series) [len(point{})]*[]float32 {
	return [...]*[]float32{&s.CPU, &s.Memory, &s.Read, &s.Written, &s.Received, &s.Sent, &s.IOPS, &s.Latency}
}

func dynamicLists(d *v1.DynamicSeries) [len(dynamicPoint{})]*[]float32 {
	return [...]*[]float32{&d.Size, &d.Demand, &d.Assigned, &d.Ballooned, &d.Compressed, &d.Shared, &d.Swapped}
}

// microseconds converts seconds to the unit in which a point stores latency. A gauge cannot represent small
// fractions.
const microseconds = 1e6

func (p *point) cpu() float64 { return float64(p[0].value()) }

func (p *point) load() v1.Load {
	f := func(i int) float64 { return float64(p[i].value()) }
	return v1.Load{CPU: f(0), Memory: uint64(f(1)), Read: f(2), Written: f(3), Received: f(4), Sent: f(5), IOPS: f(6), Latency: f(7) / microseconds}
}

// gauge is a number in 16 bits: 6 of exponent and 10 of mantissa. From 2^-12 to 2^51 it is
// within 0.05 %; less is 0.
type gauge uint16

const (
	gaugeShift = 23 - 10          // bits of a float32's mantissa that are dropped
	gaugeBias  = (127 - 13) << 10 // exponent 0 stands for 2^-13
)

func newGauge(x float64) gauge {
	if x < 0x1p-12 {
		return 0
	}
	rounded := (math.Float32bits(float32(x)) + 1<<(gaugeShift-1)) >> gaugeShift
	return gauge(min(rounded-gaugeBias, math.MaxUint16))
}

func (g gauge) value() float32 {
	if g == 0 {
		return 0
	}
	return math.Float32frombits((uint32(g) + gaugeBias) << gaugeShift)
}

func (h *history) add(l v1.Loads) {
	if h.vms == nil {
		h.node, h.vms = &track{}, map[string]*track{}
	}
	h.samples++
	h.until = l.Time
	h.node.set(h.samples, l.Node)
	for name, x := range l.VMs {
		if h.vms[name] == nil {
			h.vms[strings.Clone(name)] = &track{} // the name may be part of a larger text
		}
		h.vms[name].set(h.samples, x)
	}
	for name, t := range h.vms {
		switch {
		case t.last == h.samples:
		case h.samples-t.last >= historySize:
			delete(h.vms, name)
		default:
			t.store(h.samples, v1.Load{})
		}
	}
	if extra := len(h.vms) - maxHistories; extra > 0 {
		oldestFirst := slices.SortedFunc(maps.Keys(h.vms), func(a, b string) int { return h.vms[a].last - h.vms[b].last })
		for _, name := range oldestFirst[:extra] {
			delete(h.vms, name)
		}
	}
	charged, needed := h.heap.Used(), uint64(len(h.vms))*historyBytesPerVM
	for _, t := range h.vms {
		if t.dynamic != nil {
			needed += historyBytesPerDynamicVM
		}
	}
	h.heap.Force(needed)
	h.heap.Give(charged)
}

// identity distinguishes a VM without an ID from a deleted VM with the same name. It uses the UUID, or the VM's object for a
// local VM without one. An HA VM cannot be identified by its object, which changes whenever the VM comes to the
// node.
type identity struct {
	uuid  string
	local weak.Pointer[vm.VM]
}

func identityOf(v *vm.VM) identity {
	if uuid := v.Definition().UUID; uuid != "" || v.IsHA() {
		return identity{uuid: strings.Clone(uuid)}
	}
	return identity{local: weak.Make(v)}
}

// claim drops the tracks whose names have gone to other VMs of the node, and returns these names.
func (h *history) claim(vms map[string]identity) (dropped []string) {
	for name, t := range h.vms {
		switch id, present := vms[name]; {
		case !present:
		case t.owner == nil:
			t.owner = &id
		case *t.owner != id:
			delete(h.vms, name)
			dropped = append(dropped, name)
		}
	}
	return dropped
}

// refile hands the track under a VM's name over to the selector that the VM has got. Without one it drops the track.
func (h *history) refile(name, selector string) {
	if t := h.vms[name]; t != nil && selector != "" && h.vms[selector] == nil {
		t.owner = nil
		h.vms[selector] = t
	}
	delete(h.vms, name)
}

func (t *track) set(sample int, l v1.Load) {
	if t.last != sample-1 {
		t.first = sample
	}
	t.last = sample
	t.store(sample, l)
}

func (t *track) store(sample int, l v1.Load) {
	t.values[sample%historySize] = point{
		newGauge(l.CPU), newGauge(float64(l.Memory)), newGauge(l.Read), newGauge(l.Written), newGauge(l.Received), newGauge(l.Sent),
		newGauge(l.IOPS), newGauge(l.Latency * microseconds),
	}
	switch d := l.Dynamic; {
	case d != nil:
		if t.dynamic == nil {
			t.dynamic = new([historySize]dynamicPoint)
		}
		for i, figure := range plotted(d) {
			t.dynamic[sample%historySize][i] = newGauge(float64(*figure))
		}
	case t.dynamic != nil:
		t.dynamic[sample%historySize] = dynamicPoint{}
	}
}

// averageWindow is the period of a VM's average load.
const averageWindow = 10 * time.Minute

// Average is a VM's mean CPU load over averageWindow, as v1.Load.CPU; 0 if it is new.
func (m *Meter) Average(name string) float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	t, n := m.recent(name, samplesIn(averageWindow))
	var total float64
	for i := range n {
		total += t.values[(t.last-i)%historySize].cpu()
	}
	return total / float64(max(n, 1))
}

// Mean returns the mean load of a VM over a window of up to two hours. The name "" selects the node. whole is
// false if the VM has not been on for the whole window.
func (m *Meter) Mean(name string, window time.Duration) (mean v1.Load, whole bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	wanted := samplesIn(window)
	t, n := m.recent(name, wanted)
	if n == 0 {
		return mean, false
	}
	for i := range n {
		mean = sum(mean, t.values[(t.last-i)%historySize].load())
	}
	return divided(mean, n), n == wanted
}

func samplesIn(window time.Duration) int {
	return min(max(int(window/historyInterval), 1), historySize)
}

// recent returns a VM's track, and how many of the newest samples it has without a gap, up to most. The caller holds mu.
func (m *Meter) recent(name string, most int) (t *track, n int) {
	h := &m.history
	t = h.trackOf(cmp.Or(m.selectors[name], name))
	if t == nil || t.last != h.samples {
		return nil, 0
	}
	return t, min(t.last-max(t.first, 1)+1, most)
}

// trackOf returns a VM's track, or the node's for the selector "". It is nil if there is none.
func (h *history) trackOf(selector string) *track {
	if selector == "" {
		return h.node
	}
	return h.vms[selector]
}

func (h *history) extent() extent {
	return extent{until: h.until, newest: h.samples, selectors: slices.Sorted(maps.Keys(h.vms))}
}

func (h *history) fill(s *v1.Series, selector string, newest int) {
	t, n := h.trackOf(selector), min(newest, historySize)
	pick := func(list *[]float32, f func(i int) gauge) {
		*list = slices.Grow((*list)[:0], historySize)[:n]
		clear(*list)
		for sample := max(newest-n, h.samples-historySize) + 1; t != nil && sample <= newest; sample++ {
			(*list)[sample-(newest-n)-1] = f(sample % historySize).value()
		}
	}
	for figure, list := range lists(s) {
		pick(list, func(i int) gauge { return t.values[i][figure] })
	}
	for i := range s.Latency {
		s.Latency[i] /= microseconds
	}
	if t == nil || t.dynamic == nil {
		s.Dynamic = nil
		return
	}
	if s.Dynamic == nil {
		s.Dynamic = &v1.DynamicSeries{}
	}
	for figure, list := range dynamicLists(s.Dynamic) {
		pick(list, func(i int) gauge { return t.dynamic[i][figure] })
	}
}
