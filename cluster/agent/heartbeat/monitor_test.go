package heartbeat_test

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent/heartbeat"
)

// wire is two nodes, a and b, with two links, in simulated time.
type wire struct {
	seed    uint64
	rand    map[string]*rand.Rand // by path: who comes first must not matter
	now     time.Time
	nodes   map[string]*heartbeat.Monitor
	flying  []packet
	seen    []packet // all that was ever sent
	changes []string

	delay, spread time.Duration
	loss          float64
	cut           map[string]bool // addresses that nothing reaches
	asleep        string          // a node that stands still
}

type packet struct {
	at       time.Time
	from, to string
	data     []byte
}

func newWire(seed uint64) *wire {
	w := &wire{seed: seed, rand: map[string]*rand.Rand{}, now: time.Unix(1e9, 0), nodes: map[string]*heartbeat.Monitor{}, cut: map[string]bool{}, delay: 100 * time.Microsecond}
	for _, name := range []string{"a", "b"} {
		w.nodes[name] = heartbeat.New(w.random(name), func(l heartbeat.Link) {
			w.changes = append(w.changes, fmt.Sprintf("%s: %s %v", name, l.Address, map[bool]string{true: "up", false: "lost"}[l.State == heartbeat.Up]))
		})
	}
	w.know()
	return w
}

func (w *wire) random(path string) *rand.Rand {
	r := w.rand[path]
	if r == nil {
		h := fnv.New64()
		_, _ = h.Write([]byte(path))
		r = rand.New(rand.NewPCG(w.seed, h.Sum64()))
		w.rand[path] = r
	}
	return r
}

func (w *wire) know() {
	w.nodes["a"].SetPeers(w.now, map[string][]string{"b": {"b1", "b2"}})
	w.nodes["b"].SetPeers(w.now, map[string][]string{"a": {"a1", "a2"}})
}

// meet has each node open a connection to the other one.
func (w *wire) meet() {
	for from, to := range map[string]string{"a": "b", "b": "a"} {
		secret := fmt.Appendf(nil, "%s to %s %d", from, to, w.random(from).Uint64())
		w.nodes[from].Connected(w.now, to, secret, true)
		w.nodes[to].Connected(w.now, from, secret, false)
	}
}

func (w *wire) send(p packet) {
	w.seen = append(w.seen, p)
	r := w.random(p.from + p.to)
	if w.cut[p.to] || w.cut[p.from] || r.Float64() < w.loss {
		return
	}
	p.at = w.now.Add(w.delay + time.Duration(r.Float64()*float64(w.spread)))
	w.flying = append(w.flying, p)
}

func (w *wire) run(d time.Duration) {
	const step = 10 * time.Millisecond
	for end := w.now.Add(d); w.now.Before(end); w.now = w.now.Add(step) {
		for name, m := range w.nodes {
			if name == w.asleep {
				continue
			}
			for _, p := range m.Tick(w.now) {
				w.send(packet{from: name + p.Address[1:], to: p.Address, data: p.Data})
			}
		}
		w.deliver(w.now.Add(step))
	}
}

func (w *wire) deliver(until time.Time) {
	now := w.now
	defer func() { w.now = now }()
	for {
		slices.SortStableFunc(w.flying, func(a, b packet) int { return a.at.Compare(b.at) })
		i := slices.IndexFunc(w.flying, func(p packet) bool { return p.to[:1] != w.asleep })
		if i < 0 || !w.flying[i].at.Before(until) {
			return
		}
		p := w.flying[i]
		w.flying = slices.Delete(w.flying, i, i+1)
		if w.now = p.at; w.now.Before(now) {
			w.now = now // it has waited for a node that stood still
		}
		if reply := w.nodes[p.to[:1]].Receive(w.now, bytes.Clone(p.data)); reply != nil {
			w.send(packet{from: p.to, to: p.from, data: reply})
		}
	}
}

func (w *wire) link(node, address string) heartbeat.Link {
	all := w.nodes[node].Links()
	return all[slices.IndexFunc(all, func(l heartbeat.Link) bool { return l.Address == address })]
}

// lostAfter returns how long a node takes to notice that a link is cut.
func (w *wire) lostAfter(t *testing.T, node, address string) time.Duration {
	cut := w.now
	for w.link(node, address).State != heartbeat.Lost {
		w.run(50 * time.Millisecond)
		require.Less(t, w.now.Sub(cut), time.Minute)
	}
	return w.now.Sub(cut)
}

func TestLinks(t *testing.T) {
	w := newWire(1)
	require.Equal(t, heartbeat.Unmeasured, w.link("a", "b1").State)
	w.meet()
	w.run(time.Minute)
	require.Empty(t, w.changes)
	l := w.link("a", "b1")
	require.Equal(t, heartbeat.Up, l.State)
	require.InDelta(t, 200*time.Microsecond, l.RoundTrip, 1000)
	require.Zero(t, l.Loss)
	require.InDelta(t, 4*5*60, len(w.seen)/2, 20, "five a second on each link")

	w.cut["b1"] = true
	began := w.now
	require.InDelta(t, time.Second, w.lostAfter(t, "a", "b1"), float64(400*time.Millisecond))
	w.run(time.Minute)
	require.Equal(t, heartbeat.Up, w.link("a", "b2").State)
	l = w.link("a", "b1")
	require.WithinDuration(t, began, l.Since, time.Second)
	require.Zero(t, l.RoundTrip)
	w.cut["b1"] = false
	w.run(time.Second)
	require.Equal(t, heartbeat.Up, w.link("a", "b1").State)
	require.Less(t, w.link("a", "b1").Loss, 0.01, "what was lost meanwhile says nothing of the link now")
	w.run(time.Minute)
	slices.Sort(w.changes)
	require.Equal(t, []string{"a: b1 lost", "a: b1 up", "b: a1 lost", "b: a1 up"}, w.changes, "each once")
}

// TestBadLinks: how long a link may be silent depends on how it is.
func TestBadLinks(t *testing.T) {
	for _, c := range []struct {
		delay, spread time.Duration // of each way
		loss          float64       // of each packet
		until         time.Duration
	}{
		{75 * time.Millisecond, 0, 0, 1600 * time.Millisecond}, // between sites
		{75 * time.Millisecond, 200 * time.Millisecond, 0, 2500 * time.Millisecond},
		{time.Millisecond, 0, 0.02, 3 * time.Second},
		{time.Millisecond, 0, 0.2, 9 * time.Second},
	} {
		for seed := range uint64(3) {
			w := newWire(seed)
			w.delay, w.spread, w.loss = c.delay, c.spread, c.loss
			w.meet()
			w.run(5 * time.Minute)
			require.Empty(t, w.changes, "%+v", c)
			l := w.link("b", "a2")
			require.InDelta(t, 1-(1-c.loss)*(1-c.loss), l.Loss, 0.3)
			require.InDelta(t, 2*c.delay+c.spread, l.RoundTrip, float64(c.spread/3+time.Millisecond))
			if c.spread > 0 {
				require.InDelta(t, c.spread/3, l.Jitter, float64(c.spread/6))
			}
			w.cut["a2"] = true
			took := w.lostAfter(t, "b", "a2")
			require.Less(t, took, c.until, "%+v", c)
		}
	}
}

// TestSlowNode: one that stands still for seconds finds all links as they were, and one that
// answers late is lost once and not each time.
func TestSlowNode(t *testing.T) {
	w := newWire(3)
	w.meet()
	w.run(time.Minute)
	for range 10 {
		w.asleep = "a"
		w.run(1300 * time.Millisecond)
		w.asleep = ""
		w.run(5 * time.Second)
	}
	require.NotContains(t, w.changes, "a: b1 lost")
	require.NotContains(t, w.changes, "a: b2 lost")
	require.LessOrEqual(t, len(w.changes), 4, "%v", w.changes)
}

// TestStoodStill: the time in which a node stood still is no part of its round trips, and a link
// that is cut afterwards is lost as soon as ever.
func TestStoodStill(t *testing.T) {
	for _, first := range []string{"the clock", "a packet"} {
		w := newWire(8)
		w.meet()
		w.run(time.Minute)
		a := w.nodes["a"]
		for _, p := range a.Tick(w.now.Add(heartbeat.Interval)) {
			w.now = w.now.Add(heartbeat.Interval)
			answer := w.nodes["b"].Receive(w.now, p.Data)
			w.now = w.now.Add(20 * time.Second)
			if first == "the clock" {
				a.Tick(w.now)
			}
			a.Receive(w.now, answer)
			break
		}
		w.cut["b1"], w.cut["b2"] = true, true
		require.Less(t, w.lostAfter(t, "a", "b1"), 2*time.Second, first)
		require.Less(t, w.lostAfter(t, "a", "b2"), 2*time.Second, first)
	}
}

// TestBrokenMeeting: a connection that breaks at its beginning, so that only one side knows of
// it, loses no link.
func TestBrokenMeeting(t *testing.T) {
	w := newWire(9)
	w.meet()
	w.run(time.Minute)
	w.nodes["a"].Connected(w.now, "b", []byte("the end of this did not arrive"), true)
	w.run(time.Minute)
	require.Empty(t, w.changes)
	require.Zero(t, w.link("a", "b1").Loss)
	w.meet()
	w.run(time.Second)
	seen := len(w.seen)
	w.run(10 * time.Second)
	require.InDelta(t, 4*5*10, (len(w.seen)-seen)/2, 20, "it asks once again")
}

// TestUpdate: a node that does not know heartbeats is not lost, and gets measured when it
// does.
func TestUpdate(t *testing.T) {
	w := newWire(4)
	a := w.nodes["a"]
	a.Connected(w.now, "b", nil, false)
	delete(w.nodes, "b")
	w.run(time.Minute)
	require.Equal(t, heartbeat.Unmeasured, w.link("a", "b1").State)
	require.Empty(t, w.seen)

	b := heartbeat.New(w.random("b"), func(heartbeat.Link) {})
	w.nodes["b"] = b
	w.know()
	w.meet()
	w.run(time.Second)
	require.Equal(t, heartbeat.Up, w.link("a", "b1").State)
	a.Connected(w.now, "b", nil, true) // it has gone back to the last version
	w.run(time.Minute)
	require.Equal(t, heartbeat.Unmeasured, w.link("a", "b1").State)
	require.Empty(t, w.changes)
}

// TestNobody: a node that was never there is lost, and one that starts again has other keys.
func TestNobody(t *testing.T) {
	w := newWire(5)
	w.run(time.Minute)
	require.Equal(t, heartbeat.Lost, w.link("a", "b1").State)
	w.meet()
	w.run(time.Second)
	require.Equal(t, heartbeat.Up, w.link("a", "b1").State)
	w.nodes["b"] = heartbeat.New(w.random("b"), func(heartbeat.Link) {})
	w.know()
	w.run(2 * time.Second)
	require.Equal(t, heartbeat.Lost, w.link("a", "b1").State, "it has forgotten the keys")
	w.nodes["b"].Connected(w.now, "a", []byte("new"), true)
	w.nodes["a"].Connected(w.now, "b", []byte("new"), false)
	w.run(time.Second)
	require.Equal(t, heartbeat.Up, w.link("a", "b1").State, "either side may open the connection")
	for range 100 {
		w.meet()
	}
	w.run(time.Second)
	require.Equal(t, heartbeat.Up, w.link("a", "b1").State)

	w.nodes["a"].SetPeers(w.now, map[string][]string{"b": {"b2", "b3"}})
	require.Len(t, w.nodes["a"].Links(), 2)
	for range 3 {
		w.run(time.Minute)
		w.nodes["a"].SetPeers(w.now, nil)
	}
	require.Empty(t, w.nodes["a"].Links())
	seen := len(w.seen)
	w.run(2 * time.Second)
	for _, p := range w.seen[seen:] {
		require.Equal(t, "b", p.from[:1], "a neither asks nor answers")
	}
}

// TestReplays: packets that come again, late or changed count for nothing.
func TestReplays(t *testing.T) {
	w := newWire(6)
	w.meet()
	w.run(20 * time.Second)
	for _, p := range w.seen {
		for name := range w.nodes {
			require.Nil(t, w.nodes[name].Receive(w.now, p.data))
		}
	}
	w.cut["b1"] = true
	sent := len(w.seen)
	w.run(5 * time.Second)
	l := w.link("a", "b1")
	require.Equal(t, heartbeat.Lost, l.State)
	for _, p := range w.seen {
		reply := w.nodes["a"].Receive(w.now, p.data)
		if p.from[:1] == "a" {
			require.Nil(t, reply, "its own question, which nobody has answered")
		}
	}
	require.Equal(t, l, w.link("a", "b1"), "old answers do not bring it back")

	// A question that has not arrived yet, with each of its bits changed.
	late := w.seen[slices.IndexFunc(w.seen[sent:], func(p packet) bool { return p.to == "b1" })+sent].data
	for i := range late {
		for bit := range 8 {
			wrong := bytes.Clone(late)
			wrong[i] ^= 1 << bit
			require.Nil(t, w.nodes["b"].Receive(w.now, wrong))
		}
	}
	require.Nil(t, w.nodes["b"].Receive(w.now, late[:len(late)-1]))
	require.Nil(t, w.nodes["b"].Receive(w.now, append(bytes.Clone(late), 0)))
}

// FuzzReceive takes any packet. Nobody without the key gets an answer.
func FuzzReceive(f *testing.F) {
	w := newWire(7)
	w.meet()
	w.run(2 * time.Second)
	f.Add([]byte{})
	known := map[string]bool{}
	for _, p := range w.seen[:8] {
		f.Add(p.data)
		f.Add(p.data[:20])
	}
	for _, p := range w.seen {
		known[string(p.data)] = true
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if w.nodes["a"].Receive(w.now, b) != nil && !known[string(b)] {
			t.Fatal("it has answered a stranger")
		}
	})
}
