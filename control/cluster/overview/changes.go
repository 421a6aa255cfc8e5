package overview

import (
	"reflect"
	"slices"
	"strconv"
	"sync"

	v1 "ringo/api/v1"
	"ringo/control/node/load"
	"ringo/control/revision"
)

// rows tracks the VMs of the overviews that clients have got. The zero value is ready for use.
type rows struct {
	once    sync.Once
	tracker *revision.Tracker[v1.ClusterVM]
}

func (r *rows) compare(all []v1.ClusterVM, since string) revision.Changes {
	r.once.Do(func() { r.tracker = revision.New(keyOf, sameApartFromLoad) })
	return r.tracker.Compare(all, since)
}

func keyOf(v *v1.ClusterVM) string { return v.Node + "/" + v.Name }

// sameApartFromLoad ignores what changes all the time. A client counts the uptime on by itself, so it must learn of a restart.
func sameApartFromLoad(before, now *v1.ClusterVM) bool {
	other := *now
	other.Uptime, other.Usual, other.Load = before.Uptime, before.Usual, before.Load
	return now.Uptime >= before.Uptime && reflect.DeepEqual(before, &other)
}

// Wanted names the measurements that a client wants with the changes.
type Wanted struct {
	Loads    []string // of these VMs, as NODE/NAME
	Measures []string // these fields of the loads of all VMs, by their names in JSON
	Links    bool
}

// Since gives a result of Get its revision. If the client has an earlier one, it leaves out what v1.Cluster.Changes says, and
// adds what is wanted.
func (o *Collector) Since(c v1.Cluster, since string, w Wanted) v1.Cluster {
	found := o.rows.compare(c.VMs, since)
	c.Revision = found.Revision
	if !found.Known {
		return c
	}
	slices.Sort(found.Gone)
	c.Changes = &v1.ClusterChanges{Gone: found.Gone, Loads: map[string]v1.Load{}}
	wanted := map[string]bool{}
	for _, key := range w.Loads {
		wanted[key] = true
	}
	changed := []v1.ClusterVM{}
	for i := range c.VMs {
		v := &c.VMs[i]
		if found.Changed[i] {
			changed = append(changed, *v)
		} else if key := keyOf(v); wanted[key] {
			c.Changes.Loads[key] = v.Load
		}
	}
	c.Changes.Measures = measuresOf(c.VMs, w.Measures)
	c.VMs, c.Processor = changed, nil
	if !w.Links {
		c.Links = []v1.Link{}
	}
	c.Members = slices.Clone(c.Members)
	for i := range c.Members {
		m := &c.Members[i]
		m.Processor, m.Load = nil, load.Rounded(m.Load)
	}
	return c
}

// measures are the fields of a load by which a list can be sorted.
var measures = map[string]func(*v1.Load) float64{
	"cpu":      func(l *v1.Load) float64 { return l.CPU },
	"read":     func(l *v1.Load) float64 { return l.Read },
	"written":  func(l *v1.Load) float64 { return l.Written },
	"received": func(l *v1.Load) float64 { return l.Received },
	"sent":     func(l *v1.Load) float64 { return l.Sent },
}

// measuresOf returns v1.ClusterChanges.Measures.
func measuresOf(vms []v1.ClusterVM, names []string) map[string]map[string]float64 {
	all := map[string]map[string]float64{}
	for name, measure := range measures {
		if !slices.Contains(names, name) {
			continue
		}
		all[name] = map[string]float64{}
		for i := range vms {
			if value := measure(&vms[i].Load); value > 0 {
				all[name][keyOf(&vms[i])] = withThreeDigits(value)
			}
		}
	}
	return all
}

// withThreeDigits rounds a number. Further digits are noise, which does not compress.
func withThreeDigits(x float64) float64 {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'e', 2, 64), 64) // it parses its own format
	return rounded
}
