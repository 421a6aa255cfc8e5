package sim

import (
	"time"

	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// network delivers messages, with faults.
type network struct {
	cut map[[2]string]bool // one-way
	bad bool               // it delays, drops and repeats
	era int                // rises when faults end, which drops the messages in flight
	// second says that the second of two nodes of one name has the address.
	second bool
	// hold, if set, takes the messages for which it returns true, for a test to deliver later.
	hold func(*core.Message) bool
}

func (w *network) send(s *Sim, from *node, m *core.Message) {
	if w.cut[[2]string{m.From, m.To}] || w.bad && s.chance(0.02) {
		return
	}
	if w.hold != nil && w.hold(m) {
		return
	}
	times := 1
	if w.bad && s.chance(0.02) {
		times = 2
	}
	for range times {
		d := s.between(50*time.Microsecond, 500*time.Microsecond)
		if w.bad && s.chance(0.1) {
			d = s.between(time.Millisecond, 400*time.Millisecond)
		}
		if w.bad && s.chance(0.005) {
			d = s.between(time.Second, 8*time.Second)
		}
		if s.Sites != nil && s.find(m.To).site() != from.site() {
			d += s.RoundTrip / 2
		}
		era := w.era
		s.after(d, func() {
			if w.cut[[2]string{m.From, m.To}] || w.era != era {
				return
			}
			if n := s.find(m.To); n.up {
				n.post(n.boot, func(now core.Time) { n.core.Receive(now, s.tamper(n, now, m)) })
			}
		})
	}
}

// tamper returns a copy of a message, with the faults that Broken selects.
func (s *Sim) tamper(n *node, now core.Time, m *core.Message) *core.Message {
	c := *m
	if g := m.Grant; g != nil && g.Lease > 0 && (s.Broken.Log || s.Broken.Late) {
		grant := *g
		c.Grant = &grant
		if s.Broken.Log {
			grant.Index = 0
		}
		if s.Broken.Late {
			grant.Sent = now
		}
	}
	if m.Ask != nil && s.Broken.Epoch {
		change, err := state.DecodeChange(m.Ask)
		if err == nil && change.Handover != nil && n.core.State() != nil {
			if v := n.core.State().VMs[change.Handover.VM]; v != nil {
				change.Handover.Epoch, change.Handover.From = v.Epoch, v.Owner
				c.Ask = change.Encode()
			}
		}
	}
	return &c
}

// swap simulates the quorum disk.
func (s *Sim) swap(n *node, w *core.Swap) {
	boot := n.boot
	s.after(s.between(200*time.Microsecond, 5*time.Millisecond), func() {
		if !w.Read && s.record.Equal(w.Old) {
			s.tracef("%s writes the record %+v", n.name, w.New)
			s.record = w.New
		}
		is, ok := s.record, !s.net.bad || s.chance(0.95)
		s.after(s.between(200*time.Microsecond, 5*time.Millisecond), func() {
			n.post(boot, func(now core.Time) { n.core.Recorded(now, is, ok) })
		})
	})
}
