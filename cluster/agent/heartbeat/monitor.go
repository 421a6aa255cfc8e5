package heartbeat

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// Packet is to be sent to an address.
type Packet struct {
	Address string
	Data    []byte
}

// Monitor measures the links of a node. One goroutine may use it at a time, and time never
// goes back.
type Monitor struct {
	rand    *rand.Rand
	changed func(Link)
	now     time.Time
	peers   map[string]*peer
	links   []*link // of all peers; a large cluster goes through them 100 times a second
	keys    map[keyID]*key
}

// peer is another node.
type peer struct {
	links       map[string]*link // by address
	keys        []*key           // the newest last
	unsupported bool             // it does not support heartbeats
	seen        time.Time        // when it was last listed or connected
	last        uint64           // number of the last packet
	unanswered  map[uint64]*beat // by packet number
}

// maxKeys is how many keys of a peer are kept. There are connections in both directions between
// all addresses, and some are opened anew when the network is bad.
const maxKeys = 64

// peerExpiry is how long a peer that is no longer listed is kept. A joining node may connect before
// the cluster state lists it.
const peerExpiry = time.Minute

// New returns a monitor without peers. changed is called when a link is lost and when it recovers.
func New(r *rand.Rand, changed func(Link)) *Monitor {
	return &Monitor{rand: r, changed: changed, peers: map[string]*peer{}, keys: map[keyID]*key{}}
}

// SetPeers sets the addresses of the other nodes.
func (m *Monitor) SetPeers(now time.Time, addresses map[string][]string) {
	m.advance(now)
	for name := range addresses {
		m.peer(name).seen = now
	}
	m.links = nil
	for name, p := range m.peers {
		if now.Sub(p.seen) > peerExpiry {
			m.dropKeys(p, 0)
			delete(m.peers, name)
			continue
		}
		for a, l := range p.links {
			if !slices.Contains(addresses[name], a) {
				delete(p.links, a)
				maps.DeleteFunc(p.unanswered, func(_ uint64, b *beat) bool { return b.link == l })
			}
		}
		for _, a := range addresses[name] {
			if p.links[a] == nil {
				phase := time.Duration(m.rand.Int64N(int64(Interval)))
				p.links[a] = &link{Peer: name, Address: a, Since: now, peer: p, heard: now, next: now.Add(phase)}
			}
		}
		m.links = slices.AppendSeq(m.links, maps.Values(p.links))
	}
}

// NeedConnection returns the peers to which a connection should be opened if there is none: this
// node has no key for them, or does not know whether they still answer heartbeats. A peer that has
// restarted does the same.
func (m *Monitor) NeedConnection() (names []string) {
	for name, p := range m.peers {
		lost := len(p.keys) == 0
		for _, l := range p.links {
			lost = lost || l.State == Lost
		}
		if lost && !p.unsupported && len(p.links) > 0 {
			names = append(names, name)
		}
	}
	return names
}

func (m *Monitor) peer(name string) *peer {
	p := m.peers[name]
	if p == nil {
		p = &peer{links: map[string]*link{}, unanswered: map[uint64]*beat{}}
		m.peers[name] = p
	}
	return p
}

// dropKeys discards the oldest keys of a peer until at most left remain.
func (m *Monitor) dropKeys(p *peer, left int) {
	for len(p.keys) > left {
		delete(m.keys, p.keys[0].id)
		p.keys = p.keys[1:]
	}
}

// Connected reports a new connection with a peer; opened says that this node dialed. Only the two
// ends know secret. It is nil if the peer does not support heartbeats.
func (m *Monitor) Connected(now time.Time, name string, secret []byte, opened bool) {
	m.advance(now)
	p := m.peer(name)
	p.seen = now
	for _, l := range p.links {
		switch {
		case secret == nil:
			l.setState(Unmeasured, now)
		case l.State == Unmeasured:
			l.heard = now // no heartbeat was sent on it before
		}
	}
	if p.unsupported = secret == nil; p.unsupported {
		return
	}
	k := newKey(name, secret, opened)
	m.keys[k.id] = k
	p.keys = append(p.keys, k)
	m.dropKeys(p, maxKeys)
}

// Revoke forgets a secret that Connected has reported.
func (m *Monitor) Revoke(name string, secret []byte) {
	id := newKey(name, secret, false).id
	if p := m.peers[name]; p != nil {
		delete(m.keys, id)
		p.keys = slices.DeleteFunc(p.keys, func(k *key) bool { return k.id == id })
	}
}

// advance moves the clock. A long gap between calls means that this node was stalled, so it counts
// neither as silence of the links nor towards round trips.
func (m *Monitor) advance(now time.Time) {
	if stood := now.Sub(m.now) - Interval; stood > Interval && !m.now.IsZero() {
		for _, p := range m.peers {
			for _, l := range p.links {
				l.heard = l.heard.Add(stood)
			}
			for _, b := range p.unanswered {
				b.sent = b.sent.Add(stood)
			}
		}
	}
	m.now = now
}

// Next is when Tick has something to do again.
func (m *Monitor) Next() time.Time {
	next := m.now.Add(Interval)
	for _, l := range m.links {
		if l.next.Before(next) {
			next = l.next
		}
	}
	return next
}

// Tick returns the heartbeats that are due, and detects lost links. It must be called at least
// every Interval.
func (m *Monitor) Tick(now time.Time) (out []Packet) {
	m.advance(now)
	for _, l := range m.links {
		if l.next.After(now) {
			continue
		}
		p := l.peer
		l.next = l.next.Add(Interval)
		if l.next.Before(now) {
			l.next = now.Add(Interval)
		}
		if p.unsupported {
			continue
		}
		if len(p.keys) > 0 {
			number := p.nextRequest(l, now)
			for _, k := range p.sendKeys() {
				out = append(out, Packet{l.Address, k.packet(kindRequest, number)})
			}
		}
		if l.State != Lost && now.Sub(l.heard) > l.timeout() {
			l.declaredLost = now
			l.setState(Lost, l.heard)
			m.changed(l.Link)
		}
	}
	return out
}

// sendKeys returns the keys for requests: the newest and, until the peer has used that, the last
// one that the peer has. A connection may break before both ends have its key.
func (p *peer) sendKeys() []*key {
	last := len(p.keys) - 1
	if p.keys[last].used || last == 0 {
		return p.keys[last:]
	}
	for _, k := range slices.Backward(p.keys[:last]) {
		if k.used {
			return []*key{p.keys[last], k}
		}
	}
	return p.keys[last-1:]
}

// nextRequest records a heartbeat on a link and returns its packet number.
func (p *peer) nextRequest(l *link, now time.Time) uint64 {
	p.last++
	b := &l.beats[l.sent%historySize]
	delete(p.unanswered, b.number)
	*b = beat{link: l, number: p.last, index: l.sent, sent: now}
	l.sent++
	p.unanswered[b.number] = b
	return b.number
}

// Receive handles an unauthenticated packet. The caller sends reply to the packet's source.
func (m *Monitor) Receive(now time.Time, b []byte) (reply []byte) {
	m.advance(now)
	k, kind, number := authenticate(m.keys, b)
	if k == nil {
		return nil
	}
	k.used = true
	switch p := m.peers[k.peer]; {
	case kind == kindRequest && k.checkReplay(number):
		return k.packet(kindReply, number)
	case kind == kindReply && p.unanswered[number] != nil:
		b := p.unanswered[number]
		delete(p.unanswered, number)
		m.answered(b, now)
	}
	return nil
}

// answered records the first reply to a heartbeat.
func (m *Monitor) answered(b *beat, now time.Time) {
	l := b.link
	b.rtt = max(1, now.Sub(b.sent))
	l.answered = max(l.answered, b.index+1)
	l.heard = now
	if l.State == Up {
		return
	}
	was := l.State
	if was == Lost && b.sent.After(l.declaredLost) {
		l.from = b.index // otherwise the link was only slow, which the statistics should show
	}
	l.setState(Up, now)
	if was == Lost {
		m.changed(l.Link)
	}
}

func (l *link) setState(s State, since time.Time) {
	if l.State != s {
		l.State, l.Since = s, since
	}
}

// Links returns all links, sorted by peer and address.
func (m *Monitor) Links() (all []Link) {
	for _, l := range m.links {
		all = append(all, l.measured())
	}
	slices.SortFunc(all, func(a, b Link) int { return cmp.Or(cmp.Compare(a.Peer, b.Peer), cmp.Compare(a.Address, b.Address)) })
	return all
}
