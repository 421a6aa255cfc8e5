package poolsim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/pool"
)

// vm is an HA VM with one volume. It does what the cluster and an administrator would, one thing after
// the other.
type vm struct {
	*world
	name     string
	volume   string // empty while it has none
	content  *content
	guest    *guest   // nil while it does not run
	guests   []*guest // all that it has had
	names    int
	wasAlone bool // a volume of it has had only one current leg

	snapshot string // the last one that was made
	saved    *content
}

func (v *vm) live() {
	for !v.over {
		time.Sleep(v.upTo(time.Second))
		m := v.anyMachine()
		switch g := v.guest; {
		case m == nil || v.cluster.noQuorum || m.node.Pool(poolName) == nil:
		case v.volume == "":
			v.create(m.node)
		case g == nil:
			pick(v.world, v.start, v.start, v.start, v.start, v.revert, v.read, v.clone, v.copy, v.delete, v.setCopies, v.grow, v.shrink)(m)
		case g.doomed || g.machine.expired():
			v.failOver(m)
		default:
			pick(v.world, v.idle, v.idle, v.idle, v.idle, v.migrate, v.migrate, v.failOver, v.stop, v.takeSnapshot, v.deleteSnapshot, v.setCopies, v.grow)(m)
		}
	}
}

func (v *vm) note(err error, format string, args ...any) bool {
	v.logf("%s: %s: %v", v.name, fmt.Sprintf(format, args...), err)
	return err == nil
}

func (v *vm) newName() string {
	v.names++
	return fmt.Sprint(v.name, "-", v.names)
}

func (v *vm) use(volume string, c *content) { v.volume, v.content, v.snapshot = volume, c, "" }

func (v *vm) create(n *pooltest.Node) {
	if name := v.newName(); v.note(n.Pool(poolName).Create(name, volumeSize), "%s creates %s", n.Name, name) {
		v.use(name, newContent())
	} else {
		time.Sleep(time.Second)
	}
}

func (v *vm) idle(*machine) {
	for range 1 + v.IntN(10) {
		if g := v.guest; !g.doomed && !g.machine.expired() {
			time.Sleep(500 * time.Millisecond)
		}
	}
}

// catchUp waits a while until a node has all of the log so far.
func (v *vm) catchUp(n *pooltest.Node) bool {
	clock, limit := v.cluster.Log.State().Clock, time.After(7*time.Second)
	for {
		s, newer := n.View.State()
		if s.Clock >= clock {
			return true
		}
		select {
		case <-newer:
		case <-limit:
			return false
		}
	}
}

// runsOn reports whether an instance still has the volume open on a node.
func (v *vm) runsOn(n *pooltest.Node) bool {
	return slices.ContainsFunc(v.guests, func(g *guest) bool { return g.node == n && !g.closed })
}

func (v *vm) holder() catalog.Holder { return catalog.Holder{Kind: catalog.HAVM, Name: v.name} }

func (v *vm) start(m *machine) {
	n := m.node
	if v.runsOn(n) {
		return
	}
	if x := v.find(v.volume); x.Holder == v.holder() && x.Owner != m.name {
		v.cluster.Log.MoveVMs(map[string]string{v.name: m.name}, false)
	}
	if !v.catchUp(n) {
		return
	}
	d, err := n.Pool(poolName).OpenForVM(v.volume, v.holder(), clusterpool.Definition{Text: v.name})
	if v.note(err, "starts on %s", m.name) {
		v.supersede()
		v.newGuest(m, n, d)
	}
}

// doom lets the instance run on, although its node has lost the VM.
func (v *vm) doom() {
	if v.guest != nil {
		v.guest.doomed, v.guest = true, nil
	}
}

// supersede says that no earlier instance may write any more.
func (v *vm) supersede() {
	for _, g := range v.guests {
		g.superseded = true
	}
	v.content.forget()
}

func (v *vm) failOver(m *machine) {
	g := v.guest
	v.logf("%s: fails over from %s to %s", v.name, g.node.Name, m.name)
	v.doom()
	v.cluster.Log.MoveVMs(map[string]string{v.name: m.name}, false)
	v.spawn(func() {
		time.Sleep(v.upTo(15 * time.Second))
		g.end()
	})
	v.start(m)
}

func (v *vm) stop(*machine) {
	g := v.guest
	v.logf("%s: stops on %s", v.name, g.node.Name)
	v.doom()
	g.end()
}

func (v *vm) migrate(m *machine) {
	g, n := v.guest, m.node
	if v.runsOn(n) || !v.catchUp(n) {
		return
	}
	d, err := n.Pool(poolName).OpenArriving(v.volume, catalog.Holder{Kind: catalog.HAVM, Name: v.name}, clusterpool.Definition{Text: v.name})
	if !v.note(err, "begins to migrate from %s to %s", g.node.Name, m.name) {
		return
	}
	time.Sleep(v.upTo(5 * time.Second))
	g.pause()
	ctx, cancel := context.WithTimeout(context.Background(), pick(v.world, 2*time.Second, 2*time.Second, v.upTo(time.Second)))
	defer cancel()
	frozen := v.note(clusterpool.Freeze(ctx, []*clusterpool.Disk{g.disk}), "freezes")
	time.Sleep(v.upTo(time.Second))
	if !frozen || v.oneIn(4) || g.doomed || g.machine.cutOff || m.node != n || v.cluster.noQuorum {
		v.logf("%s: stays", v.name)
		g.disk.Thaw()
		g.paused = false
		v.must(d.Close())
		return
	}
	v.logf("%s: is handed over", v.name)
	v.cluster.Log.MoveVMs(map[string]string{v.name: m.name}, true)
	g.doomed, g.superseded = true, true
	v.spawn(func() {
		v.catchUp(g.node)
		g.end()
	})
	arrived := v.catchUp(n)
	next := v.newGuest(m, n, d)
	if arrived {
		_ = d.Arrived() // its requests fail then
	} else {
		next.doomed = true
	}
}

func (v *vm) takeSnapshot(*machine) {
	g, last := v.guest, v.snapshot
	p, name := g.node.Pool(poolName), v.volume+"@"+v.newName()
	g.pause()
	c, err := p.Capture(pool.Pair{Volume: v.volume, Snapshot: name})
	saved, older, losses := v.content.clone(), newContent(), v.content.losses
	older.allow(v.content)
	g.paused = false
	if err == nil {
		err = c.Commit()
	}
	if !v.note(err, "takes %s", name) || g.doomed {
		return
	}
	if losses != v.content.losses {
		saved.allow(older)
	}
	v.snapshot, v.saved = name, saved
	if last != "" {
		v.note(p.Delete(last), "deletes %s", last)
	}
}

// deleteSnapshot frees space in the running volume, which is then compacted.
func (v *vm) deleteSnapshot(*machine) {
	if name := v.snapshot; name != "" {
		v.snapshot = ""
		v.note(v.guest.node.Pool(poolName).Delete(name), "deletes %s", name)
	}
}

// unused reports whether a task can have the volume, which no instance writes any more.
func (v *vm) unused(n *pooltest.Node) bool {
	if slices.ContainsFunc(v.guests, func(g *guest) bool { return !g.closed }) || v.find(v.volume).User() != "" || !v.catchUp(n) {
		return false
	}
	v.supersede()
	return true
}

// insist repeats an operation whose failure leaves its outcome open.
func (v *vm) insist(what string, f func(*clusterpool.Pool) error) bool {
	for ; !v.over; time.Sleep(time.Second) {
		if m := v.anyMachine(); m != nil {
			if n := m.node; v.catchUp(n) && v.note(f(n.Pool(poolName)), "%s on %s", what, n.Name) {
				return true
			}
		}
	}
	return false
}

func (v *vm) revert(m *machine) {
	n := m.node
	if v.snapshot == "" || !v.unused(n) {
		return
	}
	if v.note(n.Pool(poolName).Revert(pool.Pair{Volume: v.volume, Snapshot: v.snapshot}), "%s reverts to %s", n.Name, v.snapshot) {
		v.content = v.saved.clone()
	} else {
		v.content.allow(v.saved)
	}
}

// read verifies the volume or its snapshot as a reader.
func (v *vm) read(m *machine) {
	n, name, c := m.node, v.volume, v.content
	if !v.unused(n) {
		return
	}
	if v.snapshot != "" && v.oneIn(2) {
		name, c = v.snapshot, v.saved
	}
	d, err := n.Pool(poolName).OpenReadOnly(name)
	if !v.note(err, "%s reads %s", n.Name, name) {
		return
	}
	if _, wrong := c.verify(d); wrong != nil && m.node == n && !v.rot.excused {
		v.broken("%s on %s: %v", name, n.Name, wrong)
	}
	v.must(d.Close())
}

// clone makes a template of the volume, and goes on with a linked clone.
func (v *vm) clone(m *machine) {
	if !v.unused(m.node) || v.find(v.volume).Base != 0 || !v.insist("seals "+v.volume, func(p *clusterpool.Pool) error { return p.Seal(v.volume) }) {
		return
	}
	v.insist("clones "+v.volume, func(p *clusterpool.Pool) error {
		name := v.newName()
		err := p.Copy(v.volume, name, pool.CopyOptions{})
		if err == nil {
			v.use(name, v.content.clone())
		}
		return err
	})
}

// copy goes on with a full copy of the volume.
func (v *vm) copy(m *machine) {
	n, from, to := m.node, v.volume, v.newName()
	if v.unused(n) && v.note(n.Pool(poolName).CopyWhole(from, to, pool.CopyOptions{}), "%s copies %s to %s", n.Name, from, to) {
		v.use(to, v.content.clone())
		v.note(n.Pool(poolName).MoveToTrash(from), "moves %s to the trash", from)
	}
}

func (v *vm) delete(m *machine) {
	if n, name := m.node, v.volume; v.unused(n) {
		v.use("", nil)
		v.note(n.Pool(poolName).Delete(name), "%s deletes %s", n.Name, name)
	}
}

func (v *vm) setCopies(m *machine) {
	copies := 1 + v.IntN(v.domains)
	v.note(m.node.Pool(poolName).SetCopies(v.volume, copies), "%s asks for %d copies", m.name, copies)
}

func (v *vm) grow(m *machine) {
	size := v.find(v.volume).Size + 1<<20
	if v.snapshot == "" {
		v.note(m.node.Pool(poolName).ResizeKeeping(v.volume, size), "%s lets it grow", m.name)
	}
}

// shrink halves the volume, which moves its data down.
func (v *vm) shrink(m *machine) {
	n, size := m.node, max(v.find(v.volume).Size/2>>20, 1)<<20
	if v.snapshot != "" || !v.unused(n) {
		return
	}
	v.content.mayEndAt(size / sectorSize)
	v.note(n.Pool(poolName).ResizeKeeping(v.volume, size), "%s lets it shrink", n.Name)
}
