package server

import (
	"context"
	"sync"
	"time"

	"ringo/api/v1"
	"ringo/node/network"
	"ringo/node/vm"
	"ringo/storage/block"
)

const (
	loadTime    = 2 * time.Second  // between samples of the load now
	historyTime = 10 * time.Second // between those that are kept
	historySize = 720              // two hours
)

// meter measures what VMs use.
type meter struct {
	server *Server

	mu      sync.Mutex
	loads   v1.Loads
	history history
}

// counts are a VM's counters at one time.
type counts struct {
	starts                        uint64
	ticks                         uint64
	read, written, received, sent uint64
	memory                        uint64
	throttled                     vm.Throttled
}

// sampler makes loads of the differences between counters.
type sampler struct {
	at   time.Time
	last map[string]counts
}

// run measures until ctx ends.
func (m *meter) run(ctx context.Context) {
	t := time.NewTicker(loadTime)
	defer t.Stop()
	var short, long sampler
	m.sample(&short, &long, time.Now())
	for {
		select {
		case now := <-t.C:
			m.server.guard("the measuring of the load", func() { m.sample(&short, &long, now) })
		case <-ctx.Done():
			return
		}
	}
}

// sample measures once, and keeps some of it for the history.
func (m *meter) sample(short, long *sampler, now time.Time) {
	all := m.count()
	hz := m.server.cfg.Node.TSCHz()
	loads := short.next(all, now, hz)
	m.mu.Lock()
	m.loads = loads
	if now.Sub(long.at) >= historyTime {
		m.history.add(long.next(all, now, hz))
	}
	m.mu.Unlock()
	m.server.feed.put("load", v1.EventLoad, loads)
}

// now is the latest load.
func (m *meter) now() v1.Loads {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.loads
}

// count reads the counters of all VMs that are on.
func (m *meter) count() map[string]counts {
	n := m.server.cfg.Node
	all := map[string]counts{}
	for _, v := range n.VMs.List() {
		s := v.Status()
		if s.State.String() != v1.StateRunning && s.State.String() != v1.StatePaused {
			continue
		}
		st := v.Machine().Stats()
		c := counts{starts: s.Starts, ticks: st.GuestTicks + st.HostTicks, memory: st.Memory, throttled: v.Backends().Throttled()}
		for _, d := range v.Backends().DiskCounts(block.Read) {
			c.read += d.Bytes
		}
		for _, d := range v.Backends().DiskCounts(block.Write) {
			c.written += d.Bytes
		}
		all[v.Name()] = c
	}
	for _, w := range n.Networks.List() {
		for _, p := range w.Ports() {
			if c, ok := all[network.PortOwner(p.Name())]; ok {
				s := p.Stats()
				c.sent += s.Sent.Bytes
				c.received += s.Received.Bytes
				all[network.PortOwner(p.Name())] = c
			}
		}
	}
	return all
}

// next gives the load since the last time.
func (s *sampler) next(all map[string]counts, now time.Time, hz uint64) v1.Loads {
	l := v1.Loads{Time: now, VMs: map[string]v1.Load{}}
	seconds := now.Sub(s.at).Seconds()
	for name, c := range all {
		was := s.last[name]
		if was.starts != c.starts {
			was = counts{}
		}
		x := v1.Load{Memory: c.memory}
		if !s.at.IsZero() && seconds > 0 {
			x.CPU = 100 * rate(c.ticks, was.ticks, seconds) / float64(max(hz, 1))
			x.Read, x.Written = rate(c.read, was.read, seconds), rate(c.written, was.written, seconds)
			x.Received, x.Sent = rate(c.received, was.received, seconds), rate(c.sent, was.sent, seconds)
		}
		l.VMs[name] = x
		l.Node = sum(l.Node, x)
	}
	s.at, s.last = now, all
	return l
}

// rate is how much a counter grew in a second. One that went back began anew.
func rate(now, was uint64, seconds float64) float64 {
	if now < was {
		was = 0
	}
	return float64(now-was) / seconds
}

func sum(a, b v1.Load) v1.Load {
	return v1.Load{
		CPU: a.CPU + b.CPU, Memory: a.Memory + b.Memory, Read: a.Read + b.Read, Written: a.Written + b.Written,
		Received: a.Received + b.Received, Sent: a.Sent + b.Sent,
	}
}
