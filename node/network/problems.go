package network

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/node/health"
)

// LinkTime is how long link negotiation may take after a start.
const LinkTime = 30 * time.Second

const (
	// strayChecks is how many checks must find new strays before they are a problem.
	strayChecks = 3
	// strayMemory is how long after the last stray they are forgotten.
	strayMemory = 2 * time.Minute
)

// strays follows the unicast frames for the node's ports that arrive on a standby uplink. Only
// CheckBonds uses it.
type strays struct {
	count  uint64 // at the last check
	checks int    // that found new ones
	last   time.Time
}

// Problems reports faulty bonds, as of the last CheckBonds, and missing uplinks and time servers.
func (m *Manager) Problems() (all []health.Problem) {
	for _, w := range m.List() {
		if texts := w.problems.Load(); texts != nil {
			for _, text := range *texts {
				all = append(all, health.Warningf(health.Bond, "network "+w.Name, "the network %s %s", w.Name, text))
			}
		}
	}
	return slices.Concat(all, m.uplinkProblems(), m.timeProblems(), m.natProblems(), m.sharedVLANProblems(), m.guests.problems())
}

// CheckBonds looks for problems and logs them. One goroutine calls it every few seconds; what two
// calls in a row find is a problem, so a negotiation is none.
func (m *Manager) CheckBonds() {
	for _, w := range m.List() {
		var before, now []string
		if texts := w.problems.Load(); texts != nil {
			before = *texts
		}
		found := w.findProblems()
		for _, text := range found {
			if slices.Contains(w.suspected, text) {
				now = append(now, text)
				if !slices.Contains(before, text) {
					m.env.Log.Warnf("network %s %s", w.Name, text)
					w.warned = true
				}
			}
		}
		if w.warned && len(found) == 0 && !w.linkless() {
			m.env.Log.Infof("network %s: its uplinks are in order again", w.Name)
			w.warned = false
		}
		w.suspected = found
		w.problems.Store(&now)
	}
}

// findProblems returns sentences without their subject, the network.
func (w *Network) findProblems() (all []string) {
	if w.linkless() { // Linkless reports it
		return nil
	}
	b := w.Bond()
	say := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	if len(w.links) > 0 && len(w.links) < len(w.def.Uplinks) {
		say("has only %d of its %d uplinks; the log says which are missing", len(w.links), len(w.def.Uplinks))
	}
	var withLACP, withStrays []string
	for i, x := range b.Members {
		if why := w.whyUnused(&b, i); why != "" {
			say("does not use %s: %s", x.NIC, why)
		}
		if x.Partner != nil && b.Mode != bundle.BondLACP {
			withLACP = append(withLACP, x.NIC)
		}
		if (b.Mode == bundle.BondActiveBackup || b.Fallback) && w.getsStrays(w.links[i]) {
			withStrays = append(withStrays, x.NIC)
		}
	}
	if b.Fallback {
		say("has no LACP partner and falls back to active-backup; put its switch ports into an LACP port channel, or remove bond: lacp")
	}
	if len(withLACP) > 0 {
		say("gets LACPDUs on %s but is not set to LACP, and may lose traffic; set bond: lacp, "+
			"or take the switch ports out of their port channel", strings.Join(withLACP, ", "))
	} else if len(withStrays) > 0 {
		say("loses frames that arrive on the standby uplink %s, as from a static port channel; "+
			"set bond: static, or take the switch ports out of the port channel", strings.Join(withStrays, ", "))
	}
	return all
}

// whyUnused returns what is wrong with a member, if anything.
func (w *Network) whyUnused(b *Bond, member int) string {
	switch state := b.Members[member].State; {
	case state == Down && time.Since(w.made) >= LinkTime:
		return "it has no link"
	case state == NoPartner && !b.Fallback:
		return "it has a link, but no LACPDUs arrive; check its cable, and that its switch port is in the port channel"
	case state == Looped:
		return "its cable leads back to this network"
	case state == Negotiating:
		return "the switch has not taken it into the port channel; check the settings of its switch port"
	case state != Standby || b.Mode != bundle.BondLACP:
		return ""
	case w.tooSmall(w.nics[member]):
		return fmt.Sprintf("its MTU of %d is less than the network's", w.links[member].nic.Features().MTU)
	}
	return "it leads to another switch or port channel than the uplinks in use"
}

// getsStrays reports whether a standby uplink keeps getting unicast frames for ports inside. A
// switch that only floods them stops once it has learned the addresses, so they are announced.
func (w *Network) getsStrays(u *uplink) bool {
	s := &u.strays
	if n := u.Strays(); n != s.count {
		s.count, s.last = n, time.Now()
		s.checks++
		if s.checks < strayChecks {
			w.Announce()
		}
	} else if time.Since(s.last) >= strayMemory {
		s.checks = 0
	}
	return s.checks >= strayChecks
}

// linkless reports whether the network has uplinks, but none with a link.
func (w *Network) linkless() bool {
	return len(w.links) > 0 && !slices.ContainsFunc(w.links, func(u *uplink) bool { return u.nic.Up() })
}
