package state

import (
	"fmt"
	"slices"
	"time"
)

// Suspension is a time in which owners run their VMs without a lease, and no VM is taken from them. Its
// durations count from the commit of its last change, since members have no common clock. It needs level 0.4.
type Suspension struct {
	// Serial counts the changes of the durations, over all suspensions.
	Serial uint64 `json:"serial"`
	// Left is how long an owner may run its VMs without a lease.
	Left time.Duration `json:"left,omitempty"`
	// Wait is the time after which no owner runs VMs without a lease, even an owner that has missed later changes and
	// has a slow clock.
	Wait time.Duration `json:"wait,omitempty"`
	// Awaited are the owners that have yet to confirm that Left is 0. It is never modified, only replaced.
	Awaited []string `json:"awaited,omitempty"`
}

// Active reports whether any node may run VMs without a lease.
func (s Suspension) Active() bool { return s.Wait > 0 }

// Covers reports whether a node may run its VMs without a lease.
func (s Suspension) Covers(node string) bool {
	return node != "" && (s.Left > 0 || slices.Contains(s.Awaited, node))
}

// Suspend changes the Suspension that has Serial. Without Elapsed and Node it sets Left to For.
type Suspend struct {
	Serial uint64        `json:"serial"`
	For    time.Duration `json:"for,omitempty"`
	// Elapsed counts the durations down. The leader has measured it since it applied Serial.
	Elapsed time.Duration `json:"elapsed,omitempty"`
	// Node confirms, in its start Boot, that its VMs depend on its lease again.
	Node string `json:"node,omitempty"`
	Boot uint64 `json:"boot,omitempty"`
}

// withDrift returns the most that one clock measures while another measures d. As for leases, each may be off by 1/30.
func withDrift(d time.Duration) time.Duration { return d + d/14 }

func (s *State) suspend(c *Suspend) error {
	next := s.Suspension
	if err := checkVersion("the suspension of HA", c.Serial, next.Serial); err != nil {
		return err
	}
	switch {
	case c.For < 0 || c.Elapsed < 0:
		return fmt.Errorf("%w: a negative time", ErrInvalid)
	case c.Node != "":
		if _, err := s.started(c.Node, c.Boot); err != nil {
			return err
		}
		next.Awaited = slices.DeleteFunc(slices.Clone(next.Awaited), func(name string) bool { return name == c.Node })
	case c.Elapsed > 0:
		next.Serial, next.Left, next.Wait = next.Serial+1, max(next.Left-c.Elapsed, 0), next.Wait-c.Elapsed
	default:
		next.Serial, next.Left, next.Wait = next.Serial+1, c.For, max(next.Wait, withDrift(c.For))
	}
	if next.Left > 0 {
		next.Awaited = nil
		for _, v := range s.VMs { // without quorum, a primary that loses its secondary could release no output
			v.dropSecondaries("", func(Secondary) bool { return true })
		}
	} else if s.Suspension.Left > 0 {
		next.Awaited = s.owners() // another node gets a VM only by a later entry
	}
	if next.Wait <= 0 || next.Left == 0 && len(next.Awaited) == 0 {
		next = Suspension{Serial: next.Serial}
	}
	s.Suspension = next
	return nil
}

// owners returns the sorted names of the nodes that have VMs.
func (s *State) owners() []string {
	owns := map[string]bool{}
	for _, v := range s.VMs {
		owns[v.Owner] = true
	}
	return slices.DeleteFunc(s.Names(), func(name string) bool { return !owns[name] })
}

// SuspensionBars reports whether a node's start must wait for the end of the suspension. A start without the member's
// log may be another machine with the same name, while the first machine is cut off and runs the VMs.
func (s *State) SuspensionBars(e *Register) bool {
	m := s.Members[e.Name]
	return s.Suspension.Covers(e.Name) && e.Boot != m.Boot && e.ID != m.ID && e.Former != m.ID && slices.Contains(s.owners(), e.Name)
}
