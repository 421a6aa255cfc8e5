package load

import (
	"encoding/json"
	"io"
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
	historyBytesPerVM = 9472 + 256
	// historyBytesPerDynamicVM come on top of that for a VM that was dynamic.
	historyBytesPerDynamicVM = 10240
	// maxHistories is for how many VMs there is a history: as many as a node can have. Those of
	// VMs that are off or gone make room for new ones.
	maxHistories = bundle.MaxVMs
)

// history keeps the last samples of the load: a ring buffer for each VM.
type history struct {
	samples int // ever; the newest is at (samples-1)%historySize
	until   time.Time
	node    *track
	vms     map[string]*track
	heap    *budget.Account // is charged for vms
}

// track is the history of one VM, or of all.
type track struct {
	first   int       // first sample of the current run without gaps
	last    int       // latest sample with a value
	owner   *identity // nil until claim has seen its VM
	values  [historySize]point
	dynamic *[historySize]dynamicPoint // nil until a sample has dynamic memory
}

type point struct{ cpu, memory, read, written, received, sent gauge }

type dynamicPoint struct{ size, demand, assigned, ballooned, compressed, shared, swapped gauge }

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

// identity distinguishes a VM from a deleted one of the same name: by its UUID, or by the object of a
// local VM that has none. That of an HA VM changes whenever it comes to the node.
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
	}
	switch d := l.Dynamic; {
	case d != nil:
		if t.dynamic == nil {
			t.dynamic = new([historySize]dynamicPoint)
		}
		g := func(bytes uint64) gauge { return newGauge(float64(bytes)) }
		t.dynamic[sample%historySize] = dynamicPoint{g(d.Size), g(d.Demand), g(d.Assigned), g(d.Ballooned), g(d.Compressed), g(d.Shared), g(d.Swapped)}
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
	h := &m.history
	t := h.vms[name]
	if t == nil || t.last != h.samples {
		return 0
	}
	n := min(t.last-t.first+1, int(averageWindow/historyInterval), historySize)
	all := 0.0
	for i := range n {
		all += float64(t.values[(t.last-i)%historySize].cpu.value())
	}
	return all / float64(n)
}

// series fills s with the samples of a track up to the one numbered newest. Those that the ring
// has dropped since then are 0, and so are all if t is nil.
func (h *history) series(s *v1.Series, t *track, newest int) {
	n := min(newest, historySize)
	pick := func(list *[]float32, f func(i int) gauge) {
		*list = slices.Grow((*list)[:0], historySize)[:n]
		clear(*list)
		for sample := max(newest-n, h.samples-historySize) + 1; t != nil && sample <= newest; sample++ {
			(*list)[sample-(newest-n)-1] = f(sample % historySize).value()
		}
	}
	pick(&s.CPU, func(i int) gauge { return t.values[i].cpu })
	pick(&s.Memory, func(i int) gauge { return t.values[i].memory })
	pick(&s.Read, func(i int) gauge { return t.values[i].read })
	pick(&s.Written, func(i int) gauge { return t.values[i].written })
	pick(&s.Received, func(i int) gauge { return t.values[i].received })
	pick(&s.Sent, func(i int) gauge { return t.values[i].sent })
	if t == nil || t.dynamic == nil {
		s.Dynamic = nil
		return
	}
	if s.Dynamic == nil {
		s.Dynamic = &v1.DynamicSeries{}
	}
	pick(&s.Dynamic.Size, func(i int) gauge { return t.dynamic[i].size })
	pick(&s.Dynamic.Demand, func(i int) gauge { return t.dynamic[i].demand })
	pick(&s.Dynamic.Assigned, func(i int) gauge { return t.dynamic[i].assigned })
	pick(&s.Dynamic.Ballooned, func(i int) gauge { return t.dynamic[i].ballooned })
	pick(&s.Dynamic.Compressed, func(i int) gauge { return t.dynamic[i].compressed })
	pick(&s.Dynamic.Shared, func(i int) gauge { return t.dynamic[i].shared })
	pick(&s.Dynamic.Swapped, func(i int) gauge { return t.dynamic[i].swapped })
}

// WriteHistory writes a v1.History of two hours, or of a week, as JSON. It holds one series at a time,
// and no lock while it writes.
func (m *Meter) WriteHistory(w io.Writer, week bool, wanted func(vm string) bool) (err error) {
	var series v1.Series
	h, step := &m.history, historyInterval
	if week {
		h, step = &m.week, weekSamples*historyInterval
	}
	m.mu.Lock()
	newest, until, names := h.samples, h.until, slices.Sorted(maps.Keys(h.vms))
	h.series(&series, h.node, newest)
	m.mu.Unlock()

	encoder := json.NewEncoder(w)
	put := func(before string, value any) {
		if err == nil {
			_, err = io.WriteString(w, before)
		}
		if err == nil {
			err = encoder.Encode(value)
		}
	}
	put(`{"step":`, step.Seconds())
	put(`,"until":`, until)
	put(`,"node":`, &series)
	if err == nil {
		_, err = io.WriteString(w, `,"vms":{`)
	}
	separator := ""
	for _, name := range names {
		if err != nil || !wanted(name) {
			continue
		}
		m.mu.Lock()
		h.series(&series, h.vms[name], newest)
		m.mu.Unlock()
		put(separator, name)
		put(":", &series)
		separator = ","
	}
	if err == nil {
		_, err = io.WriteString(w, "}}\n")
	}
	return err
}
