package load

import (
	"encoding/json"
	"io"
	"slices"
	"sync"
	"time"

	"ringo/api/v1"
	"ringo/internal/locked"
	"ringo/internal/vmid"
	"ringo/node/vm"
)

// period is a history or a tier. The caller of its methods holds the meter's mu.
type period interface {
	extent() extent
	// fill writes the samples of a track up to the one numbered newest into s. Those that were dropped since then are
	// 0, and so are all if there is no such track. The selector "" is the node's.
	fill(s *v1.Series, selector string, newest int)
}

// extent is what a period has at one time.
type extent struct {
	until     time.Time
	newest    int
	selectors []string
}

// periodOf returns the period of a range, such as v1.RangeWeek, and the time between its samples.
func (m *Meter) periodOf(name string) (period, time.Duration) {
	switch name {
	case v1.RangeWeek:
		return &m.week, weekStep
	case v1.RangeMonth:
		return &m.month, monthStep
	case v1.RangeYear:
		return &m.year, yearStep
	}
	return &m.history, historyInterval
}

// Selection says which VMs a history has.
type Selection struct {
	// Name selects VMs by their present names.
	Name func(vm string) bool
	// IDs are selectors such as id:ID. Such a VM is written under its selector, also if it has left the node.
	IDs []string
}

// WriteHistory writes a v1.History of a range, such as v1.RangeWeek, as JSON. It holds one series at a time,
// and no lock while it writes.
func (m *Meter) WriteHistory(w io.Writer, rangeName string, wanted Selection) (err error) {
	p, step := m.periodOf(rangeName)
	var series v1.Series
	var own *v1.OwnSeries
	var has extent
	locked.Do(&m.mu, func() {
		has = p.extent()
		p.fill(&series, "", has.newest)
		if slices.Contains(has.selectors, ringoSelector) {
			own = ownSeries(p, has.newest)
		}
	})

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
	put(`,"until":`, has.until)
	put(`,"node":`, &series)
	if own != nil {
		put(`,"own":`, own)
	}
	if err == nil {
		_, err = io.WriteString(w, `,"vms":{`)
	}
	separator, nameOf := "", m.presentNames()
	for _, selector := range has.selectors {
		name := selector
		if !slices.Contains(wanted.IDs, selector) {
			if name = nameOf(selector); name == "" || !wanted.Name(name) {
				continue
			}
		}
		if err != nil {
			break
		}
		locked.Do(&m.mu, func() { p.fill(&series, selector, has.newest) })
		put(separator, name)
		put(":", &series)
		separator = ","
	}
	if err == nil {
		_, err = io.WriteString(w, "}}\n")
	}
	return err
}

// presentNames returns a function that gives the name under which a track is shown. That is "" if the track's VM is
// neither on this node nor an HA VM, since its last name may be another VM's by now.
func (m *Meter) presentNames() func(selector string) string {
	here := sync.OnceValue(func() map[string]*vm.VM {
		all := map[string]*vm.VM{}
		for _, v := range m.node.VMs.List() {
			all[v.Ref().Selector()] = v
		}
		return all
	})
	return func(selector string) string {
		if isOwn(selector) {
			return ""
		}
		if _, isID := vmid.Selected(selector); !isID {
			return selector
		}
		if v := here()[selector]; v != nil {
			return v.Name()
		}
		ha, _ := m.node.HA.Lookup(selector)
		if _, err := m.node.VMs.Find(ha.Name); err == nil { // a namesake on this node comes first
			return ""
		}
		return ha.Name
	}
}
