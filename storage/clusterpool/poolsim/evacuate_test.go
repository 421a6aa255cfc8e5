package poolsim

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/internal/release"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

// diskChanges is the state of the faults in this file.
type diskChanges struct {
	delays map[string]time.Duration // of each command, by LUN
	copies map[catalog.ID]int       // domains with a current leg, after the last entry of the log
	fewest map[catalog.ID]int       // the fewest copies that a volume was to have at level 0.3
	added  int
	marked bool // a LUN may not be active
}

// diskFaults are slow disks, and what administrators do about disks.
func (w *world) diskFaults() []func(*machine, string) {
	return []func(*machine, string){w.slowDown, w.evacuate, w.failByHand, w.replace, w.replace, w.rebuild}
}

func (w *world) slowDown(_ *machine, lun string) {
	delay := pick(w, 60*time.Millisecond, 300*time.Millisecond, 1500*time.Millisecond)
	w.logf("%s takes %v for each command", lun, delay)
	if w.disks.delays == nil {
		w.disks.delays = map[string]time.Duration{}
	}
	w.disks.delays[lun] = delay
	w.faults.repairs = append(w.faults.repairs, func() { delete(w.disks.delays, lun) })
}

// awaitNoSlowLUN requires that the nodes notice the recovery. Until then they read no metadata there.
func (w *world) awaitNoSlowLUN() {
	w.await("a recovery of the slow LUNs", func() bool {
		return !slices.ContainsFunc(w.cluster.Log.State().LUNsOf(poolName), func(l *catalog.LUN) bool {
			return slices.ContainsFunc(w.cluster.machines, func(m *machine) bool { return m.node.Route(l.ID).Latency.Slow })
		})
	})
}

// administer runs a command on a machine, which may refuse it. A power cut may come during its work.
func (w *world) administer(m *machine, what string, f func(context.Context, *pooltest.Node) error) {
	n := m.node
	if n == nil {
		return
	}
	w.disks.marked = true
	w.spawn(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		err := f(ctx, n)
		w.logf("%s: %s: %v", m.name, what, err)
		if err == nil && w.oneIn(3) {
			time.Sleep(w.upTo(8 * time.Second))
			w.restart(pick(w, w.cluster.machines...))
		}
	})
}

// takeBack activates a LUN after a while, or leaves that to endDiskChanges.
func (w *world) takeBack(lun string) {
	if w.oneIn(2) {
		time.AfterFunc(w.upTo(20*time.Second), func() {
			if w.faults.on {
				w.administer(pick(w, w.cluster.machines...), "activate "+lun, func(ctx context.Context, n *pooltest.Node) error { return n.Activate(ctx, poolName, lun) })
			}
		})
	}
}

func (w *world) evacuate(m *machine, lun string) {
	lun = pick(w, lun, lun, lun[:1])
	w.administer(m, "evacuate "+lun, func(ctx context.Context, n *pooltest.Node) error { return n.Evacuate(ctx, poolName, lun) })
	w.takeBack(lun)
}

func (w *world) failByHand(m *machine, lun string) {
	w.administer(m, "fail "+lun, func(ctx context.Context, n *pooltest.Node) error { return n.Fail(ctx, poolName, lun) })
	w.takeBack(lun)
}

func (w *world) rebuild(m *machine, _ string) {
	w.administer(m, "rebuild", func(ctx context.Context, n *pooltest.Node) error {
		_, err := n.Rebuild(ctx, poolName)
		return err
	})
}

// replace replaces a LUN by a new one of its array or node. The old one may die first.
func (w *world) replace(m *machine, lun string) {
	w.disks.added++
	if w.disks.added > 2 {
		return
	}
	name := fmt.Sprint(lun, w.disks.added)
	next := clusterpool.NewLUN{Name: name, Site: w.sites[lun]}
	if isDisk(lun) {
		m, next.Name, next.Local = w.cluster.machines[lun[0]-'a'], diskName(name), true
	}
	w.sites[name] = w.sites[lun]
	w.connect(name, w.luns[lun].Blank(name))
	if w.oneIn(3) {
		w.logf("%s dies", lun)
		w.luns[lun].SetPower(false)
		w.faults.repairs = append(w.faults.repairs, func() { w.luns[lun].SetPower(true) }) // it may have a last copy
	}
	w.administer(m, "replace "+lun+" by "+name, func(ctx context.Context, n *pooltest.Node) error {
		w.names = append(w.names, name)
		if err := n.AddLUN(ctx, poolName, next); err != nil {
			return err
		}
		old, successor := lunNamed(n.State(), lun), lunNamed(n.State(), name)
		if old == nil || successor == nil {
			return catalog.ErrNotFound
		}
		return n.Replace(ctx, old, successor.ID)
	})
}

// checkRedundancy runs after each entry of the log: only a failure takes a needed copy from a volume.
func (w *world) checkRedundancy(s *catalog.State, c *catalog.Change) {
	before := w.disks.copies
	w.disks.copies = map[catalog.ID]int{}
	if before == nil {
		w.disks.fewest = map[catalog.ID]int{}
	}
	for id, v := range s.Volumes {
		needed, fewest := v.Copies, min(cmp.Or(w.disks.fewest[id], v.Copies), v.Copies)
		if w.level < release.Level04 {
			w.disks.fewest[id] = fewest
		}
		if c != nil && c.Update != nil && !c.Update.KeepCopies { // at level 0.3 a removal can cross a request for more copies
			needed = fewest
		}
		var domains []string
		for _, g := range v.Legs {
			if g.State == catalog.Current {
				domains = append(domains, s.LUNs[g.Runs[0].LUN].String()[:1])
			}
		}
		slices.Sort(domains)
		now := len(slices.Compact(domains))
		w.disks.copies[id] = now
		if c != nil && (c.Replaced || c.Update != nil && c.Update.RemoveLeg != 0) && now < min(before[id], needed) {
			time.AfterFunc(0, func() { w.broken("%s is left with %d copies by %+v", v.Name, now, c.Update) }) // the log is locked
		}
	}
}

// endDiskChanges requires that each evacuation ends or says why it cannot, and then activates all LUNs.
func (w *world) endDiskChanges(ctx context.Context) {
	if !w.disks.marked {
		return
	}
	time.Sleep(35 * time.Second) // for the last late proposals
	n := w.anyMachine().node
	w.await("an end of the evacuations", func() bool {
		s := n.State()
		return !slices.ContainsFunc(s.LUNsOf(poolName), func(l *catalog.LUN) bool {
			e := n.Evacuation(s, l)
			return l.State == catalog.Lost || e.Obstacle == "" && (e.Left > 0 || l.Successor != 0)
		})
	})
	for _, l := range n.State().LUNsOf(poolName) {
		if l.Adder != "" { // its node could not tell the log that it had failed
			w.must(n.RemoveLUN(ctx, poolName, l.String()))
		} else {
			err := n.Activate(ctx, poolName, l.String())
			if lunNamed(n.State(), l.String()) != nil {
				w.must(err)
			}
		}
	}
}

// forgetAbsentLUNs drops the names of the LUNs that have left the pool, or never got into it.
func (w *world) forgetAbsentLUNs() {
	s := w.cluster.Log.State()
	w.names = slices.DeleteFunc(w.names, func(name string) bool { return lunNamed(s, name) == nil || lunNamed(s, name).Adder != "" })
}

// diskName returns the DISK of NODE:DISK.
func diskName(lun string) string { return lun[strings.Index(lun, ":")+1:] }
