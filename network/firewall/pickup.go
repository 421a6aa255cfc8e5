package firewall

import (
	"time"

	"ringo/network/conntrack"
	"ringo/network/packet"
)

// A filter that is new to a running guest picks its sessions up in mid-stream. The first packet that it sees may come
// from either end, so its direction does not tell who has opened the session. The ports do, most of the time.

// pickUpTime is how long a new filter expects UDP sessions that are older than itself. A stream expires after as long.
const pickUpTime = 5 * time.Minute

// KnowsAllSessions tells a new filter that its guest has no older sessions, or that they have been imported.
func (f *Filter) KnowsAllSessions() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.picksUpUntil = 0
}

// deniesOlderSession reports whether a packet without a connection looks like a reply within a session that the rules deny.
func (f *Filter) deniesOlderSession(h *conntrack.Headers) bool {
	midStream := h.Protocol == packet.ProtocolTCP && h.Kind == conntrack.Data
	if !midStream && (h.Protocol != packet.ProtocolUDP || f.now >= f.picksUpUntil) {
		return false
	}
	v := f.policy.decideReversed(&h.Tuple, h.Direction)
	if v.Allow {
		return false
	}
	v.countHit()
	return true
}

// decideReversed returns the verdict on a session whose first known packet has the direction d, but whose ports say that
// the other end has opened it. The end with the lower port counts as the server.
//
// Where that is only a guess, it takes a rule against the peer to deny the session. A default deny does not.
func (p *Policy) decideReversed(k *conntrack.Tuple, d conntrack.Direction) Verdict {
	sender, receiver := k.Service(d^1), k.Service(d)
	if sender > receiver {
		return Verdict{Allow: true}
	}
	v := p.Decide(k, d^1)
	if k.Protocol == packet.ProtocolTCP && isServerPort(sender, receiver) || v.deniesPeer() {
		return v
	}
	return Verdict{Allow: true}
}

// isServerPort reports whether the lower of two ports is surely that of the server.
func isServerPort(lower, higher uint16) bool {
	const (
		firstUnprivileged = 1024
		firstEphemeral    = 32768
		nfs               = 2049 // its clients have privileged ports
	)
	if lower < firstUnprivileged {
		return higher >= firstUnprivileged && higher != nfs
	}
	return lower < firstEphemeral && higher >= firstEphemeral
}
