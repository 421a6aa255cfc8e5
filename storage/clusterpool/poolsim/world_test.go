package poolsim

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"ringo/internal/release"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

const (
	poolName = "p"
	lease    = 3 * time.Second
	// healTime is how long anything may take once the faults have ended.
	healTime = 15 * time.Minute
)

// world is one seed.
type world struct {
	*rand.Rand
	began     time.Time
	luns      pooltest.Storage
	names     []string          // of the LUNs
	sites     map[string]string // of the nodes and the LUNs
	roundTrip time.Duration     // between the sites
	flushTime time.Duration     // that a flush or a write with FUA takes more
	copies    int
	domains   int

	encryption encryption

	cluster  *cluster
	clusters []*cluster // with one whose pool was adopted
	vms      []*vm
	stamps   uint64 // counts the guests' writes
	busy     int    // goroutines of spawn

	written map[place]bool // pages on which anything has landed
	level   release.Level
	rot     rot
	faults  faults
	disks   diskChanges
	over    bool // no action begins any more
	wasFull bool
}

// cluster is the nodes of one log.
type cluster struct {
	*pooltest.Cluster
	id       uint64
	machines []*machine
	starts   []*pooltest.Node
	noQuorum bool
	evicted  bool // another cluster has adopted its LUNs
}

type machine struct {
	name   string
	node   *pooltest.Node // nil while it is off
	cutOff bool           // from the log
	seen   time.Time      // when it last renewed its lease
}

func pick[T any](w *world, from ...T) T { return from[w.IntN(len(from))] }
func (w *world) oneIn(n int) bool       { return w.IntN(n) == 0 }

// upTo returns a time, of which each order of magnitude is about as likely.
func (w *world) upTo(most time.Duration) time.Duration {
	return time.Duration(w.Int64N(int64(most>>w.IntN(10)) + 1))
}

func (w *world) logf(format string, args ...any) {
	fmt.Printf("%9.4f %s\n", time.Since(w.began).Seconds(), fmt.Sprintf(format, args...))
}

// broken ends the seed.
func (w *world) broken(format string, args ...any) {
	w.logf("BROKEN: "+format, args...)
	s := w.cluster.Log.State()
	for _, l := range s.LUNsOf(poolName) {
		w.logf("%s: %d, routes %v, retired %v, free %d", l, l.ID, l.Routes, l.Retired, l.FreeSlabs())
	}
	for _, v := range s.VolumesOf(poolName) {
		w.logf("%+v", *v)
	}
	os.Exit(1)
}

func (w *world) must(err error) {
	if err != nil {
		w.broken("%v", err)
	}
}

// await waits for something that has to happen without faults.
func (w *world) await(what string, done func() bool) {
	for start := time.Now(); !done(); time.Sleep(time.Second) {
		if time.Since(start) > healTime {
			_ = pprof.Lookup("goroutine").WriteTo(os.Stdout, 1)
			w.broken("after %v without faults there is still not: %s", healTime, what)
		}
	}
}

// spawn runs something that has to end once the faults have.
func (w *world) spawn(f func()) {
	w.busy++
	go func() {
		f()
		w.busy--
	}()
}

func newWorld(seed uint64) *world {
	w := &world{Rand: rand.New(rand.NewPCG(seed, 0)), began: time.Now(), luns: pooltest.Storage{}, sites: map[string]string{}, written: map[place]bool{}}
	w.encryption = newEncryption(seed)
	w.rot = rot{on: w.oneIn(3), truth: map[uint64]truth{}, spread: map[catalog.ID]bool{}, sent: map[uint64]time.Time{}}
	w.level = release.Newest
	if w.oneIn(3) && w.encryption.recoveryKey == "" {
		w.finalizeLater()
	}
	nodes := []string{"a", "b", "c", "d", "e"}[:2+w.IntN(4)]
	w.roundTrip = pick(w, 200*time.Microsecond, 5*time.Millisecond, 150*time.Millisecond)
	w.flushTime = pick(w, 20*time.Microsecond, time.Millisecond, 5*time.Millisecond)
	for i, name := range nodes {
		w.sites[name] = []string{"east", "west"}[i%2]
	}
	disks := []string{}
	for _, name := range nodes[:min(len(nodes), 3)] {
		disks = append(disks, name+":disk")
	}
	w.names = pick(w, []string{"x/1"}, []string{"x/1", "x/2"}, []string{"x/1", "y/1"}, []string{"x/1", "x/2", "y/1"},
		[]string{"x/1", "y/1", "z/1"}, disks, disks, []string{"x/1", "a:disk"})
	size, kinds := pick[uint64](w, 13<<20, 24<<20, 48<<20, 48<<20, 48<<20, 48<<20, 520<<20), map[byte]pooltest.Kind{}
	for _, name := range w.names {
		if _, ok := kinds[name[0]]; !ok {
			kinds[name[0]] = pick(w, pooltest.Standard, pooltest.Tgt, pooltest.Tgt, pooltest.LIO)
		}
		w.sites[name] = map[byte]string{'x': "east", 'y': "west", 'z': "east"}[name[0]]
		if isDisk(name) {
			w.sites[name], kinds[name[0]] = w.sites[name[:1]], pooltest.Disk
		}
		w.connect(name, pooltest.NewLUN(kinds[name[0]], name, size))
	}
	w.domains = len(kinds)
	if w.rot.on {
		w.faults.bad = pick(w, w.names...)
	}
	w.copies = max(w.domains-w.IntN(2), 1)
	w.logf("nodes %v, LUNs %v of %d MiB, kinds %v, %d copies, round trip %v", nodes, w.names, size>>20, slices.Collect(maps.Values(kinds)), w.copies, w.roundTrip)
	w.newCluster(nodes)
	return w
}

// connect lets the nodes find a LUN.
func (w *world) connect(name string, l *pooltest.LUN) {
	l.SetTiming(func(c *pooltest.Command) pooltest.Timing { return w.timing(name, c) })
	l.OnLanding(func(c *pooltest.Command) {
		w.noteWritten(name, c)
		w.checkLanding(name, c)
		w.checkEncrypted(name, c)
		w.spoilWrite(name, c)
	})
	w.luns[name] = l
}

func isDisk(lun string) bool { return strings.Contains(lun, ":") }

// between is the round trip between two nodes or LUNs.
func (w *world) between(a, b string) time.Duration {
	if w.sites[a] == w.sites[b] {
		return 200 * time.Microsecond
	}
	return w.roundTrip
}

func (w *world) newCluster(nodes []string) {
	c := &cluster{id: 2 * uint64(len(w.clusters)+1)}
	c.Cluster = pooltest.New(pooltest.Config{ID: c.id, Open: w.luns.Open, Unlock: w.encryption.sources, Logf: w.logf, Level: func() release.Level { return w.level }, ResyncRate: pick[uint64](w, 1<<20, 1<<30)})
	c.Log.SetFate(w.fate)
	c.Log.Observe(func(s *catalog.State, change *catalog.Change) {
		w.checkEntry(s, change)
		if c == w.cluster { // the log of a cluster that has lost its pool may still take a late entry
			w.checkRedundancy(s, change)
		}
	})
	w.cluster, w.clusters = c, append(w.clusters, c)
	for _, name := range nodes {
		for _, other := range nodes {
			c.Network.SetRoundTrip(name, other, w.between(name, other))
		}
		c.Log.SetLag(name, w.between(name, "a")/2)
		c.machines = append(c.machines, &machine{name: name})
	}
	for _, m := range c.machines {
		w.boot(m)
	}
}

func (w *world) boot(m *machine) {
	c := w.cluster
	m.node, m.seen = c.Start(m.name, w.sites[m.name]), time.Now()
	c.starts = append(c.starts, m.node)
}

func (w *world) powerCut(m *machine) {
	n := m.node
	if n == nil {
		return
	}
	m.node = nil
	w.luns.PowerCut(m.name)
	n.View.End()
	for _, v := range w.vms {
		for _, g := range v.guests {
			g.doomed = g.doomed || g.node == n
		}
	}
	w.spawn(n.Stop)
}

// anyMachine returns one that runs and is not cut off; nil if there is none.
func (w *world) anyMachine() *machine {
	up := slices.DeleteFunc(slices.Clone(w.cluster.machines), func(m *machine) bool { return m.node == nil || m.cutOff })
	if len(up) == 0 {
		return nil
	}
	return pick(w, up...)
}

// eachLUN calls f for each LUN, with a node that reaches it.
func (w *world) eachLUN(f func(*pooltest.Node, clusterpool.NewLUN) error) {
	for _, name := range w.names {
		m, n := w.anyMachine(), clusterpool.NewLUN{Name: name, Site: w.sites[name], RecoveryKey: w.encryption.recoveryKey}
		if isDisk(name) {
			m, n.Name, n.Local = w.cluster.machines[name[0]-'a'], diskName(name), true
		}
		time.Sleep(w.roundTrip)
		w.must(f(m.node, n))
	}
}

func (w *world) run() {
	ctx := context.Background()
	w.must(w.createPool(ctx))
	w.eachLUN(func(n *pooltest.Node, l clusterpool.NewLUN) error { return n.AddLUN(ctx, poolName, l) })
	for i := range 1 + w.IntN(3) {
		v := &vm{world: w, name: fmt.Sprint("vm", i)}
		w.vms = append(w.vms, v)
		w.spawn(v.live)
	}
	w.spawn(w.keepLeases)
	w.injectFaults(pick(w, 15*time.Second, 30*time.Second, 50*time.Second))
	w.over = true
	adopt := w.oneIn(5)
	if adopt && (w.oneIn(2) || slices.ContainsFunc(w.names, isDisk)) {
		w.logf("all nodes are lost")
		for _, m := range w.cluster.machines {
			w.powerCut(m)
		}
	}
	w.heal(!adopt)
	w.await("an end of all actions", func() bool { return w.busy == 0 })
	if adopt {
		w.forgetAbsentLUNs()
		w.adopt(ctx)
	} else {
		w.endDiskChanges(ctx)
	}
	w.checkEnd(ctx)
}

// keepLeases has the cluster notice lost nodes.
func (w *world) keepLeases() {
	for c := w.cluster; !w.over; time.Sleep(lease / 6) {
		for _, m := range c.machines {
			if m.node != nil && !m.cutOff || c.noQuorum {
				m.seen = time.Now()
			} else if m.expired() && c.Log.State().Awaits(m.name) {
				c.Log.Lose(m.name)
			}
		}
	}
}

func (m *machine) expired() bool { return time.Since(m.seen) > lease }

// adopt gives the pool to a new cluster. The old one may still run its guests.
func (w *world) adopt(ctx context.Context) {
	old, nodes := w.cluster, []string{"f", "g"}
	w.sites["f"], w.sites["g"] = "east", "west"
	if slices.ContainsFunc(w.names, isDisk) {
		nodes = nil
		for _, m := range old.machines {
			nodes = append(nodes, m.name)
		}
	}
	w.logf("nodes %v adopt the pool", nodes)
	for _, v := range w.vms {
		v.doom()
	}
	w.newCluster(nodes)
	w.eachLUN(func(n *pooltest.Node, l clusterpool.NewLUN) error { return n.AdoptLUN(ctx, poolName, l) })
	old.evicted = true
	time.Sleep(w.roundTrip)
	a, err := w.anyMachine().node.Adopt(ctx, poolName, true)
	w.must(err)
	for _, warning := range a.Warnings {
		w.logf("%s", warning)
		if slices.ContainsFunc(w.vms, func(v *vm) bool { return v.volume != "" && strings.Contains(warning, v.volume+" ") }) {
			w.broken("the adoption needs a person: %s", warning)
		}
	}
}

func (w *world) find(volume string) *catalog.Volume {
	return w.cluster.Log.State().Find(poolName, volume)
}
