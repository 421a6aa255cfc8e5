package sim

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"time"

	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// node is a machine: a clock, a disk, the core and the VMs that are on it.
type node struct {
	sim         *Sim
	index       int
	name        string
	memory      uint64
	allocatable uint64 // the part of memory for HA VMs now
	ticks       int
	describing  uint64 // the request that announces its site
	lastReport  uint64 // the request that reports it

	rate   float64       // of its clock
	offset time.Duration // likewise

	up      bool
	boot    uint64
	core    *core.Core
	stalled time.Duration // the Go runtime hangs until then
	backlog []func(core.Time)

	stored  core.Stored   // durable content of the disk
	first   core.Stored   // its initial content
	seen    uint64        // the last log index that check has seen
	writes  []*core.Write // not yet durable
	guests  map[string]*guest
	flushes time.Duration // until when the disk is busy
}

// maxRefused limits the refusals of a VM, since each one doubles the backoff.
const maxRefused = 2

// guest is a VM that is in a node's memory.
type guest struct {
	epoch  uint64
	until  core.Time
	frozen bool // for a migration
	halted bool
	since  time.Duration // since when it runs without a break
}

func (s *Sim) newNode(i int) *node {
	room := s.Memory
	if room == 0 {
		room = s.VMs
	}
	n := &node{
		sim: s, index: i, name: fmt.Sprintf("node%d", i+1), memory: uint64(room) << 30,
		rate: 1 + s.Drift*(2*s.rand.Float64()-1), offset: s.between(0, 1000*time.Hour),
	}
	if s.chance(0.5) && s.Drift > 0 { // the worst case is the one that counts
		n.rate = 1 + s.Drift*float64(1-2*s.rand.IntN(2))
	}
	return n
}

// clock is the node's own time.
func (n *node) clock() core.Time { return n.offset + core.Time(float64(n.sim.now)*n.rate) }

// trueTime converts a reading of the node's clock to simulated time.
func (n *node) trueTime(t core.Time) time.Duration {
	return time.Duration(float64(t-n.offset) / n.rate)
}

func (n *node) start() {
	s := n.sim
	n.allocatable = n.memory
	n.up = true
	n.boot = s.rand.Uint64() | 1
	n.stalled = 0
	n.backlog = nil
	n.guests = map[string]*guest{}
	n.writes = nil
	n.flushes = 0
	n.seen = 0
	var peers []string
	for _, p := range s.nodes {
		peers = append(peers, p.name)
	}
	stored := n.stored
	n.core = core.New(n.clock(), core.Options{
		Name: n.name, Boot: n.boot, Memory: n.memory, CPUs: 8, Peers: peers, Lease: s.Lease, Margin: s.Margin, Keep: s.Keep,
		Rand: rand.New(rand.NewPCG(s.rand.Uint64(), 2)),
	}, &stored)
	s.tracef("%s starts as %d", n.name, stored.ID)
	n.tick(n.boot)
}

func (n *node) tick(boot uint64) {
	n.sim.after(n.sim.between(95*time.Millisecond, 105*time.Millisecond), func() {
		if n.up && n.boot == boot {
			n.post(boot, n.core.Tick)
			n.ticks++
			if n.ticks%10 == 0 {
				n.reportAllocatable()
				n.describe()
			}
			n.tick(boot)
		}
	})
}

// reportAllocatable reports the node's memory for VMs, if the cluster state has another value.
func (n *node) reportAllocatable() {
	n.post(n.boot, func(now core.Time) {
		s := n.core.State()
		o := state.Overcommit{Swap: uint64(n.sim.Swap) << 30}
		if s == nil || s.Members[n.name] == nil || s.Members[n.name].Memory == n.allocatable && s.Members[n.name].Overcommit == o {
			return
		}
		n.core.Forget(n.lastReport)
		n.lastReport, _ = n.core.Propose(now, state.Change{SetAllocatable: &state.SetAllocatable{Name: n.name, Memory: n.allocatable, Overcommit: o}})
	})
}

// site is where the node stands; "" in a cluster without sites.
func (n *node) site() string {
	if n.sim.Sites == nil {
		return ""
	}
	return n.sim.Sites[n.index]
}

// describe announces the node's site and features after a start.
func (n *node) describe() {
	if n.sim.Sites == nil && !n.sim.Witness { // nothing else depends on them
		return
	}
	n.post(n.boot, func(now core.Time) {
		if m := n.core.Registered(); m != nil && m.Features == nil {
			n.core.Forget(n.describing)
			n.describing, _ = n.core.Propose(now, state.Change{Describe: &state.Describe{Name: n.name, Boot: n.boot, Site: n.site(), Features: state.Features()}})
		}
	})
}

// post passes an event to the core, unless the node has restarted since boot.
func (n *node) post(boot uint64, do func(core.Time)) {
	switch {
	case !n.up || n.boot != boot || n.sim.failed != nil:
	case n.sim.now < n.stalled:
		n.backlog = append(n.backlog, do)
	default:
		do(n.clock())
		n.dispatch()
	}
}

// stall makes the Go runtime hang. The VMs run on until the lease expires.
func (n *node) stall(d time.Duration) {
	boot := n.boot
	n.stalled = n.sim.now + d
	n.sim.after(d, func() {
		todo := n.backlog
		if n.boot != boot || n.sim.now < n.stalled {
			return
		}
		n.backlog = nil
		for _, do := range todo {
			n.post(boot, do)
		}
	})
}

// crash cuts the power. A write in flight may or may not be durable.
func (n *node) crash() {
	if !n.up {
		return
	}
	n.sim.tracef("%s crashes", n.name)
	for name, g := range n.guests {
		n.sim.check.recordRun(n, name, g)
	}
	n.up, n.guests = false, nil
	if len(n.writes) > 0 && n.sim.chance(0.5) {
		n.stored.Apply(n.writes[0])
	}
	n.writes = nil
}

// dispatch carries out the core's output.
func (n *node) dispatch() {
	s := n.sim
	out := n.core.Take()
	for _, w := range out.Writes {
		n.flush(w)
	}
	for _, c := range out.Commands {
		n.command(c)
	}
	for _, m := range out.Messages {
		s.net.send(s, n, m)
	}
	for _, d := range out.Done {
		s.done(d)
	}
	for _, o := range out.Notices {
		s.tracef("%s says: %s", n.name, o)
		s.seen[fmt.Sprint("notice ", o.Kind)]++
		if s.noticed != nil {
			s.noticed(o)
		}
	}
	if r := out.Record; r != nil {
		s.swap(n, r)
	}
	if x := out.Compaction; x != nil {
		n.encode(x)
	}
	s.check.checkAgreement(n)
}

// encode answers a compaction after a while, in which the state goes on changing.
func (n *node) encode(x *core.Compaction) {
	s, boot, then := n.sim, n.boot, x.State.Encode()
	s.after(s.between(50*time.Microsecond, 200*time.Millisecond), func() {
		if !bytes.Equal(x.State.Encode(), then) {
			s.fail("a later change has altered the copy of the state that %s compacts", n.name)
		}
		n.post(boot, func(now core.Time) { n.core.Compacted(now, x, then) })
	})
}

// flush writes to the disk, one after the other.
func (n *node) flush(w *core.Write) {
	s, boot := n.sim, n.boot
	n.writes = append(n.writes, w)
	d := s.between(50*time.Microsecond, 500*time.Microsecond)
	if s.net.bad && s.chance(0.02) {
		d = s.between(10*time.Millisecond, 300*time.Millisecond)
	}
	n.flushes = max(n.flushes, s.now) + d
	s.after(n.flushes-s.now, func() {
		if !n.up || n.boot != boot {
			return
		}
		n.writes = n.writes[1:]
		if !s.Broken.Disk || s.chance(0.7) {
			n.stored.Apply(w)
		}
		n.post(boot, func(now core.Time) { n.core.Written(now, w) })
	})
}

func (n *node) command(c core.Command) {
	s, boot := n.sim, n.boot
	g := n.guests[c.VM]
	switch c.Kind {
	case core.Fence:
		s.after(s.between(100*time.Microsecond, 3*time.Millisecond), func() {
			if !n.up || n.boot != boot {
				return
			}
			ok := s.disks[c.VM] <= c.Epoch && !(s.net.bad && s.chance(0.05))
			if ok {
				s.disks[c.VM] = c.Epoch
			}
			n.post(boot, func(now core.Time) { n.core.Fenced(now, c.VM, c.Epoch, ok) })
		})
	case core.Run:
		if g == nil && s.net.bad && s.refused[c.VM] < maxRefused && s.chance(0.1) {
			s.refused[c.VM]++
			s.tracef("%s cannot have %s", n.name, c.VM)
			s.seen["a node cannot have a VM"]++
			n.guests[c.VM] = &guest{epoch: c.Epoch, until: c.Until, frozen: true}
			s.after(s.between(time.Millisecond, 100*time.Millisecond), func() {
				n.post(boot, func(now core.Time) { n.core.Refuse(now, c.VM, c.Epoch, "it is broken") })
			})
			return
		}
		s.tracef("%s runs %s in epoch %d until %.4f", n.name, c.VM, c.Epoch, n.trueTime(c.Until).Seconds())
		if g != nil {
			s.seen["a VM stays after all"]++
			s.check.checkResume(n, c.VM, g)
			s.check.recordRun(n, c.VM, g)
		}
		g = &guest{epoch: c.Epoch, until: c.Until, since: s.now}
		n.guests[c.VM] = g
		s.check.checkExclusive(n, c.VM, g)
		if s.disks[c.VM] != c.Epoch {
			s.tracef("%s has lost the disk of %s", n.name, c.VM)
		}
	case core.Extend:
		for i := range s.VMs {
			name := s.check.name(i)
			if g := n.guests[name]; g != nil && !g.halted {
				n.extend(name, g, c.Until)
			}
		}
	case core.Halt:
		s.tracef("%s halts %s of epoch %d", n.name, c.VM, c.Epoch)
		if g != nil {
			s.check.recordRun(n, c.VM, g)
			g.halted = true
		}
		s.after(s.between(100*time.Microsecond, 2*time.Millisecond), func() {
			if !n.up || n.boot != boot {
				return
			}
			delete(n.guests, c.VM)
			n.post(boot, func(now core.Time) { n.core.Halted(now, c.VM) })
		})
	}
}

// extend moves a VM's deadline. If that had passed, the VM was frozen meanwhile.
func (n *node) extend(name string, g *guest, until core.Time) {
	if until <= n.clock() { // it stops now, unless it has already
		g.until = min(g.until, n.clock())
		return
	}
	if !g.frozen && n.clock() >= g.until {
		n.sim.tracef("%s lets %s go on", n.name, name)
		n.sim.seen["a VM goes on after its node was cut off"]++
		n.sim.check.recordRun(n, name, g)
		g.since = n.sim.now
	}
	g.until = until
	if !g.frozen {
		n.sim.check.checkExclusive(n, name, g)
	}
}

// running says whether a VM runs at this moment.
func (n *node) running(g *guest) bool { return n.up && !g.frozen && !g.halted && n.clock() < g.until }
