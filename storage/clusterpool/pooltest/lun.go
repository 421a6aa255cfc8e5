package pooltest

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"ringo/storage/block"
)

// Kind selects how a target departs from SPC-4.
type Kind int

// The kinds.
const (
	// Standard has registrations that persist and belong to a path, and PREEMPT AND ABORT. A login ends
	// the commands of the path's last connection.
	Standard Kind = iota
	// Tgt has registrations that belong to a connection and are lost at a restart. A command that was
	// admitted runs on after a preemption and after a new login, until the LUN is reset.
	Tgt
	// LIO behaves like Standard, except that when one registration of a node is preempted, it refuses the others until
	// the node registers again.
	LIO
	// Careless behaves like Standard, except that it lets anybody write.
	Careless
	// Disk is a node's own. It has no reservations, and its commands end with the node's power.
	Disk
)

// Command is a request on its way through a LUN.
type Command struct {
	Node           string
	Key            uint64 // that its connection had when it was sent
	Op             block.Op
	Offset, Length uint64
	// Step is set instead for a command about reservations: "register", "read", "preempt" or "reset".
	Step string

	patches []patch
	landing []patch // the patches that reach medium
	medium  *medium
	fua     bool
	control func(*Command) error // carries Step out
	session *session
	done    func(error)
	awaits  bool // Step has met the stalled write, and is answered after it
	aborts  int  // voids the events that were due before
}

// Head returns the first sector of a write.
func (c *Command) Head() []byte { return c.patches[0].data[c.patches[0].from:][:sectorSize] }

// Changes reports whether the command alters the medium.
func (c *Command) Changes() bool { return c.Step == "" && c.Op != block.Read && c.Op != block.Flush }

// Stabilizes reports whether the command is a flush, or has FUA.
func (c *Command) Stabilizes() bool { return c.Op == block.Flush || c.fua }

// Timing says how long a command takes to be admitted, then to be applied, and then to be answered.
type Timing struct{ Send, Run, Answer time.Duration }

// LUN models a logical unit and the paths to it. The reservation is checked when a command is admitted
// to the task set, and not when it is applied.
type LUN struct {
	kind Kind
	wwn  string

	mu     sync.Mutex // protects the fields below, and all of the initiators and their commands
	size   uint64
	sector uint32
	medium medium
	keys   map[nexus]uint64
	holder *nexus
	barred map[string]bool // by LIO
	tasks  []*Command      // admitted, and not applied yet
	off    bool
	broken bool // it fails all writes
	resets int
	backend

	paths      int
	cut        map[port]bool
	stalled    []func() // events that wait for a path
	initiators []*initiator
	sessions   []*session // that the target has
	logins     int
	timing     func(*Command) Timing
	landed     func(*Command)
	later      []func() // to be called when mu is free
}

// port is a node's end of a path.
type port struct {
	node string
	path int
}

// nexus is what a registration belongs to.
type nexus struct {
	port
	instance, login int
}

// NewLUN returns a LUN of zeroes, to which each node has two paths unless it is a Disk.
func NewLUN(kind Kind, wwn string, size uint64) *LUN {
	l := &LUN{kind: kind, wwn: wwn, size: size, sector: sectorSize, medium: newMedium(), keys: map[nexus]uint64{}, barred: map[string]bool{}, paths: 2, cut: map[port]bool{}}
	if kind == Disk {
		l.paths = 1
	}
	return l
}

// locked runs f under the lock, and then what f has left for later.
func (l *LUN) locked(f func()) {
	l.mu.Lock()
	f()
	later := l.later
	l.later = nil
	l.mu.Unlock()
	for _, f := range later {
		f()
	}
}

func (l *LUN) after(d time.Duration, f func()) { time.AfterFunc(d, func() { l.locked(f) }) }

// SetTiming has f time each command. It is called with the LUN locked. With nil commands take no time.
func (l *LUN) SetTiming(f func(*Command) Timing) { l.locked(func() { l.timing = f }) }

// OnLanding calls f before a command changes the medium, with the LUN locked.
func (l *LUN) OnLanding(f func(*Command)) { l.locked(func() { l.landed = f }) }

// SetCut cuts a node's paths, or repairs them: those that are named, or else all.
func (l *LUN) SetCut(node string, cut bool, paths ...int) {
	l.locked(func() {
		for path := range l.paths {
			if len(paths) == 0 || slices.Contains(paths, path) {
				l.cut[port{node, path}] = cut
			}
		}
		l.pathsChanged()
	})
}

// SetPower turns the target off or on. It loses its connections, its task set and its cache.
func (l *LUN) SetPower(on bool) {
	l.locked(func() {
		if l.off = !on; l.off {
			l.losePower()
		}
		l.pathsChanged()
	})
}

func (l *LUN) losePower() {
	for _, s := range l.sessions {
		s.forgotten = true
	}
	l.sessions = nil
	l.abort(func(*Command) bool { return true })
	l.medium.loseCache()
	for _, i := range l.initiators {
		i.gone = l.kind == Disk
	}
	if l.kind == Tgt {
		l.keys, l.holder = map[nexus]uint64{}, nil
	}
}

// DropCache loses the cache and keeps the connections, as a NAS may after a failed write. Each node learns of that by
// its next flush.
func (l *LUN) DropCache() {
	l.locked(func() {
		l.medium.loseCache()
		for _, i := range l.initiators {
			i.cacheLost = true
		}
	})
}

// SetBroken has all writes fail with a medium error, and the flushes of a Disk too, or ends that.
func (l *LUN) SetBroken(broken bool) { l.locked(func() { l.broken = broken }) }

// Spoil has reads of the page at an offset fail, until that is written or Repair is called.
func (l *LUN) Spoil(offset uint64) { l.locked(func() { l.medium.bad[offset/pageSize] = true }) }

// Corrupt changes the page at an offset without a write, and without an error for its readers.
func (l *LUN) Corrupt(offset uint64, change func(data []byte)) {
	l.locked(func() {
		data := *l.medium.get(offset / pageSize)
		change(data[:])
		l.medium.write(patch{offset / pageSize, 0, pageSize, &data}, true)
	})
}

// Repair ends Spoil for all pages.
func (l *LUN) Repair() { l.locked(func() { clear(l.medium.bad) }) }

// Grow sets a larger size.
func (l *LUN) Grow(size uint64) {
	l.locked(func() {
		l.size = size
		for _, i := range l.initiators {
			i.notify()
		}
	})
}

// Resets counts the resets so far.
func (l *LUN) Resets() (n int) {
	l.locked(func() { n = l.resets })
	return n
}

// Fences returns the reservation and the registrations.
func (l *LUN) Fences() (f block.Fences) {
	l.locked(func() { f = l.fences() })
	return f
}

// Clone returns a copy of the content as another LUN, such as an array makes.
func (l *LUN) Clone(wwn string) (clone *LUN) {
	l.locked(func() {
		clone = NewLUN(l.kind, wwn, l.size)
		clone.medium.pages = maps.Clone(l.medium.pages)
	})
	return clone
}

// Blank returns a new LUN of the same kind and size.
func (l *LUN) Blank(wwn string) (next *LUN) {
	l.locked(func() { next = NewLUN(l.kind, wwn, l.size) })
	return next
}

// Inspect returns the LUN as a read-only disk that no delay or fault affects.
func (l *LUN) Inspect() block.Disk { return inspector{l} }

type inspector struct{ lun *LUN }

func (d inspector) Info() (info block.Info) {
	d.lun.locked(func() { info = d.lun.info() })
	info.ReadOnly = true
	return info
}

func (d inspector) Submit(_ int, batch []*block.Request) {
	info := d.Info()
	for _, r := range batch {
		err := info.Check(r)
		if err == nil && r.Op == block.Read {
			all := span(r.Offset, r.Length, nil)
			d.lun.locked(func() { d.lun.medium.read(all) })
			scatter(all, r.Pieces)
		}
		r.Finish(err, false)
	}
}

// Abort implements block.Disk. Requests complete within Submit.
func (d inspector) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk.
func (d inspector) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// OnResize implements block.Disk.
func (d inspector) OnResize(func()) {}

func (inspector) Close() error { return nil }

func (l *LUN) info() block.Info {
	return block.Info{Size: l.size, Sector: l.sector, Physical: l.sector, Queues: 1, Cache: true, Discard: true, WWN: l.wwn}
}

// send carries a command to the target, through its task set, and its answer back.
func (l *LUN) send(c *Command) {
	var t Timing
	if l.timing != nil {
		t = l.timing(c)
	}
	s, aborts := c.session, c.aborts
	answer := func(err error) { l.travel(s, t.Answer, func() { s.complete(c, err) }) }
	l.travel(s, t.Send, func() {
		switch {
		case s.forgotten:
			return
		case c.Step == "" && c.Op != block.Read && !l.mayWrite(s.nexus):
			answer(block.ErrFenced)
			return
		}
		if l.stallWrite(c, answer) {
			return
		}
		l.tasks = append(l.tasks, c)
		l.after(t.Run, func() {
			if c.aborts == aborts {
				l.tasks = slices.DeleteFunc(l.tasks, func(o *Command) bool { return o == c })
				l.answerAfterBackend(c, l.apply(c), answer)
			}
		})
	})
}

// travel calls arrive after a time, once the path of a session is not cut.
func (l *LUN) travel(s *session, d time.Duration, arrive func()) {
	var try func()
	try = func() {
		if l.cut[s.nexus.port] {
			l.stalled = append(l.stalled, try)
		} else {
			arrive()
		}
	}
	l.after(d, try)
}

func (l *LUN) apply(c *Command) error {
	switch {
	case c.control != nil:
		return c.control(c)
	case c.Op == block.Read && !l.medium.read(c.patches), c.Op == block.Write && l.broken:
		return block.ErrMedium
	case c.Op == block.Flush && l.broken && l.kind == Disk:
		l.medium.loseCache() // a disk drops what it cannot write, and reports that once
		return block.ErrMedium
	case c.Op == block.Flush && c.session.initiator.cacheLost:
		c.session.initiator.cacheLost = false
		return block.ErrCacheLost
	case c.Op == block.Flush:
		l.medium.flush()
	case c.Changes():
		l.land(c, c.patches)
	}
	return nil
}

func (l *LUN) land(c *Command, patches []patch) {
	c.landing, c.medium = patches, &l.medium
	if l.landed != nil && len(patches) > 0 {
		l.landed(c)
	}
	for _, p := range c.landing {
		l.medium.write(p, c.fua)
	}
}

// abort takes commands out of the task set. A write may be done in part. A node that still has the
// connection sends the command again.
func (l *LUN) abort(which func(*Command) bool) {
	for _, c := range slices.Clone(l.tasks) {
		if !which(c) {
			continue
		}
		l.tasks = slices.DeleteFunc(l.tasks, func(o *Command) bool { return o == c })
		c.aborts++
		if c.Changes() && !l.broken && rand.N(2) == 0 {
			l.land(c, slices.DeleteFunc(slices.Clone(c.patches), func(patch) bool { return rand.N(2) == 0 }))
		}
		if slices.Contains(c.session.commands, c) {
			l.send(c)
		}
	}
}

// SetSector sets the size of the logical sectors, before the LUN is used.
func (l *LUN) SetSector(n uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sector = n
}
