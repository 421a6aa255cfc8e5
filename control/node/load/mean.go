package load

import (
	"time"

	"ringo/api/v1"
)

// mean averages samples. A VM that is off counts with a load of 0.
type mean struct {
	samples int
	node    v1.Load
	vms     map[string]v1.Load
}

func (m *mean) add(l v1.Loads) {
	if m.vms == nil {
		m.vms = map[string]v1.Load{}
	}
	m.samples++
	m.node = total(m.node, l.Node)
	for name, x := range l.VMs {
		if sum, ok := m.vms[name]; ok || len(m.vms) < maxHistories {
			m.vms[name] = total(sum, x)
		}
	}
}

// take returns the mean, and begins a new one.
func (m *mean) take(now time.Time) v1.Loads {
	l := v1.Loads{Time: now, Node: divided(m.node, m.samples), VMs: m.vms}
	for name, x := range l.VMs {
		l.VMs[name] = divided(x, m.samples)
	}
	*m = mean{}
	return l
}

// plotted returns the figures of dynamic memory that a history has.
func plotted(d *v1.DynamicMemory) []*uint64 {
	return []*uint64{&d.Size, &d.Demand, &d.Assigned, &d.Ballooned, &d.Compressed, &d.Shared, &d.Swapped}
}

// total adds two loads like sum, and also adds their dynamic memory. It may modify a.Dynamic.
func total(a, b v1.Load) v1.Load {
	l := sum(a, b)
	l.Dynamic = a.Dynamic
	if b.Dynamic == nil {
		return l
	}
	if l.Dynamic == nil {
		l.Dynamic = new(v1.DynamicMemory)
	}
	more := plotted(b.Dynamic)
	for i, figure := range plotted(l.Dynamic) {
		*figure += *more[i]
	}
	return l
}

func divided(l v1.Load, by int) v1.Load {
	for _, figure := range []*float64{&l.CPU, &l.Read, &l.Written, &l.Received, &l.Sent, &l.IOPS} {
		*figure /= float64(by)
	}
	l.Memory /= uint64(by)
	if l.Dynamic != nil {
		for _, figure := range plotted(l.Dynamic) {
			*figure /= uint64(by)
		}
	}
	return l
}
