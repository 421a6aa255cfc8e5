package load

import (
	"context"
	"maps"
	"sync"
	"time"

	"ringo/api/v1"
	"ringo/control/event"
	"ringo/internal/locked"
	"ringo/internal/oplock"
	"ringo/internal/panics"
	"ringo/internal/vmid"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/admission"
	"ringo/node/network"
	"ringo/node/vm"
	"ringo/storage/block"
)

const (
	sampleInterval  = 2 * time.Second  // between samples
	historyInterval = 10 * time.Second // between the samples of the history
	historySize     = 720              // two hours
	weekSamples     = 90               // history samples per sample of the week, which thus covers 7.5 days
	weekStep        = weekSamples * historyInterval
	timedRequests   = 16 // requests timed per disk and sample
)

// Meter samples the load of a node's VMs.
type Meter struct {
	node   *node.Node
	events *event.Feed

	saving oplock.Mutex // guards warned
	warned bool         // a warning about an incomplete save was logged

	mu          sync.Mutex // guards what follows
	loads       v1.Loads
	selectors   map[string]string // of the VMs in loads, by name
	history     history
	week        history
	month, year tier
	mean        mean // of the samples not yet added to week
}

// NewMeter makes a meter that publishes its samples to events.
func NewMeter(n *node.Node, events *event.Feed) *Meter {
	m := newMeter(func() *budget.Account { return n.Memory.Account(admission.VMs) })
	m.node, m.events = n, events
	return m
}

func newMeter(account func() *budget.Account) *Meter {
	return &Meter{
		history: history{heap: account()},
		week:    history{heap: account()},
		month:   tier{step: monthStep, size: monthSize, heap: account()},
		year:    tier{step: yearStep, size: yearSize, heap: account()},
	}
}

// Counters are a VM's counters at one time.
type Counters struct {
	ID                            vmid.ID
	Starts                        uint64
	Ticks                         uint64
	Read, Written, Received, Sent uint64 // bytes
	ReflectedExits, ShadowFaults  uint64
	Reads, Writes                 uint64
	Failed, Retried               uint64 // see vm.DiskErrors
	Latency                       block.Latency
	Memory                        uint64
	Throttled                     vm.Throttled
	Dynamic                       *v1.DynamicMemory
}

// sampler derives loads from the differences between counters.
type sampler struct {
	at   time.Time
	last map[string]Counters // by the VM's selector
	own  node.OwnUse
}

// Run samples until ctx ends.
func (m *Meter) Run(ctx context.Context) { panics.WithGroup(ctx, m.run) }

func (m *Meter) run(ctx context.Context, saves *panics.Group) {
	t := time.NewTicker(sampleInterval)
	defer t.Stop()
	var short, long sampler
	if m.Latest().Time.IsZero() { // else the histories are newer than the stored ones
		m.restore(time.Now())
	}
	m.sample(&short, &long, time.Now())
	for saved := m.weekSamples(); ; {
		select {
		case now := <-t.C:
			m.sample(&short, &long, now)
			if m.weekSamples() != saved {
				saved = m.weekSamples()
				saves.Go(func() { m.save(true) }) // the disk may be slow
			}
		case <-ctx.Done():
			return
		}
	}
}

func (m *Meter) weekSamples() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.week.samples
}

// sample measures the load once, and adds it to the history when that is due.
func (m *Meter) sample(short, long *sampler, now time.Time) {
	defer m.node.Log.Recover("management API: the measuring of the load")
	all, selectors := map[string]Counters{}, map[string]string{}
	for name, c := range m.Counters() {
		selectors[name] = vmid.Ref{ID: c.ID, Name: name}.Selector()
		all[selectors[name]] = c
	}
	for _, v := range m.node.VMs.List() {
		v.Backends().TimeRequests(timedRequests)
	}
	short.refile(selectors)
	long.refile(selectors)
	hz, use := m.node.TSCHz(), m.node.OwnUse()
	own := short.nextOwn(use, now)
	loads := short.next(all, now, hz)
	loads.Own = own
	loads.VMs = byName(loads.VMs, selectors)
	loads.Node.Dynamic, loads.Warnings = describeDynamic(m.node.Overcommit.Status().VMs), Warnings(m.node)
	if now.Sub(long.at) >= historyInterval {
		m.ForgetReplaced()
		defer m.ForgetReplaced() // which notes the owners of new tracks
	}
	locked.Do(&m.mu, func() {
		m.loads, m.selectors = loads, selectors
		if now.Sub(long.at) >= historyInterval {
			since, own := long.at, long.nextOwn(use, now)
			past := long.next(all, now, hz)
			past.Node.Dynamic = loads.Node.Dynamic
			addOwn(past, own)
			m.record(past)
			if !since.IsZero() {
				m.month.add(past, now.Sub(since))
				m.year.add(past, now.Sub(since))
			}
		}
	})
	m.events.Publish("load", v1.EventLoad, loads)
}

func byName(bySelector map[string]v1.Load, selectors map[string]string) map[string]v1.Load {
	all := make(map[string]v1.Load, len(selectors))
	for name, selector := range selectors {
		all[name] = Rounded(bySelector[selector])
	}
	return all
}

// record adds a sample to the histories. The caller holds mu.
func (m *Meter) record(l v1.Loads) {
	m.history.add(l)
	m.mean.add(l)
	if m.mean.samples == weekSamples {
		m.week.add(m.mean.take(l.Time))
	}
}

// ForgetReplaced attends to the histories that are filed under names, because their VMs had no ID. It drops one whose
// name another VM has now, and refiles one whose VM has got an ID.
func (m *Meter) ForgetReplaced() {
	owners := map[string]identity{}
	heirs := map[string]string{} // selectors by name; "" if the name's history has no heir
	for _, v := range m.node.VMs.List() {
		ref, claimed := v.Ref(), v.Identity().Claim().Name
		if ref.ID == "" {
			owners[ref.Name] = identityOf(v)
			continue
		}
		if claimed != "" {
			owners[claimed], heirs[claimed] = identityOf(v), ref.Selector()
		}
		if _, known := heirs[ref.Name]; !known {
			heirs[ref.Name] = ""
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	replaced := m.history.claim(owners)
	for _, name := range replaced {
		delete(m.mean.vms, name)
	}
	for _, name := range append(replaced, m.week.claim(owners)...) {
		m.month.drop(name)
		m.year.drop(name)
	}
	for name, selector := range heirs {
		m.history.refile(name, selector)
		m.week.refile(name, selector)
		m.month.refile(name, selector)
		m.year.refile(name, selector)
		if sum, ok := m.mean.vms[name]; ok && selector != "" {
			m.mean.vms[selector] = sum
		}
		delete(m.mean.vms, name)
	}
	m.dropUnowned(&m.month)
	m.dropUnowned(&m.year)
}

// dropUnowned drops a tier's tracks that are filed under names of which the shorter histories know nothing. Only those
// tell a VM from a later namesake. The caller holds mu.
func (m *Meter) dropUnowned(t *tier) {
	for name := range t.tracks {
		_, isID := vmid.Selected(name)
		if !isID && name != "" && !isOwn(name) && m.history.vms[name] == nil && m.week.vms[name] == nil {
			t.drop(name)
		}
	}
}

// Latest is the newest sample.
func (m *Meter) Latest() v1.Loads {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.loads
}

// LatestOf is the newest sample with only some of its VMs, or with all if none is named.
func (m *Meter) LatestOf(names []string) v1.Loads {
	all := m.Latest()
	some := all
	some.VMs, some.Partial = map[string]v1.Load{}, len(names) > 0
	if !some.Partial {
		maps.Copy(some.VMs, all.VMs)
	}
	for _, name := range names {
		if l, isOn := all.VMs[name]; isOn {
			some.VMs[name] = l
		}
	}
	return some
}

// Of is a VM's newest sample, with its dynamic memory of this moment: placement needs that as soon
// as the VM has started.
func (m *Meter) Of(v *vm.VM) v1.Load {
	l := m.Latest().VMs[v.Name()]
	l.Dynamic = DynamicMemory(v)
	return l
}

// Counters reads the counters of all running and paused VMs.
func (m *Meter) Counters() map[string]Counters {
	n := m.node
	all := map[string]Counters{}
	for _, v := range n.VMs.List() {
		s := v.Status()
		if !vm.IsOn(s.State) {
			continue
		}
		st := v.Machine().Stats()
		c := Counters{ID: v.ID(), Starts: s.Starts, Ticks: st.GuestTicks + st.HostTicks, Memory: st.Memory, Throttled: v.Backends().Throttled(), Dynamic: DynamicMemory(v)}
		c.ReflectedExits, c.ShadowFaults = st.ReflectedExits, st.ShadowFaults
		for _, d := range v.Backends().DiskCounts(block.Read) {
			c.Read, c.Reads = c.Read+d.Bytes, c.Reads+d.Requests
		}
		for _, d := range v.Backends().DiskCounts(block.Write) {
			c.Written, c.Writes = c.Written+d.Bytes, c.Writes+d.Requests
		}
		for _, d := range v.Backends().DiskErrors() {
			c.Failed += d.Failed
			c.Retried += d.Retried
		}
		c.Latency = v.Backends().DiskLatency()
		all[v.Name()] = c
	}
	for _, w := range n.Networks.List() {
		for _, p := range w.Ports() {
			if c, ok := all[network.PortOwner(p.Name())]; ok {
				s := p.Stats()
				c.Sent += s.Sent.Bytes
				c.Received += s.Received.Bytes
				all[network.PortOwner(p.Name())] = c
			}
		}
	}
	return all
}

// refile keeps the counters of a VM that has just got its ID. All that it has ever used would count as new otherwise.
func (s *sampler) refile(selectors map[string]string) {
	for name, selector := range selectors {
		if c, ok := s.last[name]; ok && name != selector {
			s.last[selector] = c
		}
	}
}

// next returns the load since the last time.
func (s *sampler) next(all map[string]Counters, now time.Time, hz uint64) v1.Loads {
	l := v1.Loads{Time: now, VMs: map[string]v1.Load{}}
	seconds := now.Sub(s.at).Seconds()
	for selector, c := range all {
		was := s.last[selector]
		if was.Starts != c.Starts {
			was = Counters{}
		}
		x := v1.Load{Memory: c.Memory, Dynamic: c.Dynamic}
		if !s.at.IsZero() && seconds > 0 {
			x.CPU = 100 * rate(c.Ticks, was.Ticks, seconds) / float64(max(hz, 1))
			x.Read, x.Written = rate(c.Read, was.Read, seconds), rate(c.Written, was.Written, seconds)
			x.Received, x.Sent = rate(c.Received, was.Received, seconds), rate(c.Sent, was.Sent, seconds)
			x.IOPS = rate(c.Reads+c.Writes, was.Reads+was.Writes, seconds)
			if took := c.Latency.Total - was.Latency.Total; took > 0 && c.Latency.Requests >= was.Latency.Requests {
				x.Latency = took.Seconds() / float64(max(c.Latency.Requests-was.Latency.Requests, 1))
			}
		}
		l.VMs[selector] = x
		l.Node = sum(l.Node, x)
	}
	s.at, s.last = now, all
	return l
}

// rate returns a counter's growth per second. A counter that went down was reset.
func rate(now, was uint64, seconds float64) float64 {
	if now < was {
		was = 0
	}
	return float64(now-was) / seconds
}

// sum adds two loads. The latency is the mean weighted by IOPS. A hanging disk completes no requests, so it is
// given a weight of 1.
func sum(a, b v1.Load) v1.Load {
	weight := func(l v1.Load) float64 {
		if l.Latency == 0 {
			return 0
		}
		return max(l.IOPS, 1)
	}
	return v1.Load{
		IOPS: a.IOPS + b.IOPS, Latency: (a.Latency*weight(a) + b.Latency*weight(b)) / max(weight(a)+weight(b), 1),
		CPU: a.CPU + b.CPU, Memory: a.Memory + b.Memory, Read: a.Read + b.Read, Written: a.Written + b.Written,
		Received: a.Received + b.Received, Sent: a.Sent + b.Sent,
	}
}
