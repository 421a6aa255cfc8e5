package nodesim

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/internal/release"
	"ringo/testkit/nodeseeds"
)

const (
	changesPerSeed = 10
	maxModelVMs    = 6
)

// changer is an administrator who makes one change at a time, each under one fault, and looks afterwards.
type changer struct {
	*world
	vms     []*modelVM
	deleted []*modelVM // their snapshots stay
	count   int
	// renames has the ID of an HA VM for each name that it was to get.
	renames map[string]string
	later   func() // follows the present change, when all is well again
	// dead is a machine that has failed for good, and lostLUN a LUN or disk of the pool.
	dead    *machine
	lostLUN string
}

// runChanges is the course of a seed whose faults are aimed at the commits of an administrator's changes.
func runChanges(w *world, seed uint64) {
	defer w.end()
	l := layout{kind: pick(w, []int{oneArray, twoArrays, twoArrays, ownDisks}), nodes: 3}
	if seed > nodeseeds.Release03 {
		l.released = releaseOfSeed(seed).level
	}
	l.memory = 128 * mib // for all VMs on one node
	if l.released != 0 && l.kind == ownDisks {
		l.kind = twoArrays
	}
	w.build(l)
	c := &changer{world: w}
	c.install()
	lasting := w.rand.IntN(2 * changesPerSeed)
	for i := 0; i < changesPerSeed && !w.failed.Load(); i++ {
		if i == lasting && l.released == 0 {
			defer c.failForGood()()
		}
		v := pick(w, c.vms)
		c.step(v, c.randomChange(v), c.randomAim())
	}
	w.inTurn(c.upgrade, c.checkCopies, c.checkSnapshots, c.checkAdoption)
}

// install defines two HA VMs, of which one has a LUN too, and two local VMs of one name.
func (c *changer) install() {
	a, b := c.machines[0], c.machines[1]
	c.define(a, "web", false, func(d *v1.Definition) {
		d.Machine, d.Memory = "ringo-3", 8*mib
		if !c.layout.below(release.Level04) {
			d.Machine, d.Nested = "ringo-4", true
		}
	})
	c.define(a, "db", false, func(d *v1.Definition) { d.Disks = append(d.Disks, v1.DefinedDisk{SAN: rawDisk}) })
	for _, m := range []*machine{a, b} {
		c.define(m, "router", true, asDefined)
	}
	for _, v := range c.vms {
		c.verifyAndWrite(v, c.start(v, c.through(v)))
	}
}

// aim says which fault hits the node that makes a change, and when.
type aim struct {
	fault fault // nil: none
	// commits is how many entries the cluster has committed by then. At 0 the fault begins a lease before the request.
	commits uint64
	delay   time.Duration // after the last of them
}

func (c *changer) randomAim() aim {
	switch c.rand.IntN(8) {
	case 0, 1:
		return aim{}
	case 2:
		return aim{fault: c.cutOff}
	}
	return aim{pick(c.world, []fault{c.powerCut, c.cutOff}), 1 + c.rand.Uint64N(pick(c.world, []uint64{2, 4, 16})), time.Duration(c.rand.IntN(4)) * latency}
}

// cutOff cuts a machine from the other nodes. The arrays and the administrator still reach it.
func (w *world) cutOff(m *machine) func() {
	var ends []func()
	for _, o := range w.machines {
		if o != m {
			ends = append(ends, w.cutBothWays(m.address, o.address)...)
		}
	}
	return w.all(m.name+" is cut from the other nodes", ends)
}

// powerCut is powerLoss at this very instant.
func (w *world) powerCut(m *machine) func() {
	m.cutPower()
	return m.start
}

// committed returns the last log entry that any node has applied.
func (w *world) committed() (index uint64) {
	for _, m := range w.current() {
		applied, _ := member.Read(m.up.Load().member, func(v agent.View) uint64 { return v.Index })
		index = max(index, applied)
	}
	return index
}

// strike begins a fault when its time has come, or in the request's pause. It returns a function that waits for
// that, and says how the fault ends: nil if the request was over before.
func (c *changer) strike(m *machine, a aim, over, paused *atomic.Bool) (result func() (end func())) {
	ends := make(chan func(), 1)
	goal := c.committed() + a.commits
	switch {
	case a.fault == nil:
		ends <- nil
	case a.commits == 0:
		ends <- a.fault(m)
		time.Sleep(c.between(0, 8*time.Second))
	default:
		go func() {
			for c.committed() < goal && !over.Load() && !paused.Load() {
				time.Sleep(latency / 2)
			}
			time.Sleep(a.delay)
			if over.Load() {
				ends <- nil
			} else {
				ends <- a.fault(m)
			}
		}()
	}
	return func() func() {
		end := <-ends
		ends <- end
		return end
	}
}

// step makes a change under a fault, and reports whether that has hit it.
func (c *changer) step(v *modelVM, x change, a aim) (hit bool) {
	m := c.through(v)
	if !x.runs {
		c.stop(v)
	} else if m = c.start(v, m); m == nil || m.released { // faults are aimed only at this version
		return false
	}
	c.logf("%s: %s, through %s; the fault comes after %d commits", v.name, x.what, m.name, a.commits)
	var over, paused atomic.Bool
	struck := c.strike(m, a, &over, &paused)
	err := x.send(m, func() {
		paused.Store(true)
		if struck() != nil {
			c.useElsewhere(v, m)
		}
	})
	over.Store(true)
	end, results := struck(), []*modelVM{v.clone(), v.clone()}
	x.apply(results[1], m)
	switch hit = end != nil; {
	case err == nil && x.refused && !hit && c.dead == nil:
		c.failf("%s of %s is not refused", x.what, v.name)
	case err == nil:
		results = results[1:]
	case !hit && !x.refused && c.dead == nil:
		c.failf("without a new fault: %v", err)
	case !hit && x.refused || isRefusal(err):
		results = results[:1]
	}
	if hit {
		results = c.outlast(v, x, m, results, err)
		end()
	}
	c.settle()
	if hit && x.undo != nil {
		x.undo()
		results = []*modelVM{v.clone()}
	}
	if x.partial && len(results) > 1 {
		c.deleteDamaged(v)
		if err := x.send(c.through(v), nil); err != nil {
			c.failf("the second attempt fails: %v", err)
		}
		results = results[1:]
	}
	c.look(v, results, err)
	return hit
}

// isRefusal reports whether a node has said that it does not do something, as opposed to failing at it.
func isRefusal(err error) bool {
	e, ok := errors.AsType[*v1.Error](err)
	return ok && e.Status >= 400 && e.Status < 500
}

// useElsewhere requires that an HA VM runs and writes while a node has a fault, such as the one that backs it up.
func (c *changer) useElsewhere(v *modelVM, faulty *machine) {
	others := slices.DeleteFunc(c.current(), func(m *machine) bool { return m == faulty })
	if v.node != "" || c.dead != nil || c.lostLUN != "" {
		return
	}
	time.Sleep(10 * time.Second)
	c.verifyAndWrite(v, c.start(v, others[0]))
}

// outlast lets a fault go on for a while, in which the administrator may try another node. It returns the results
// that are possible then.
func (c *changer) outlast(v *modelVM, x change, faulty *machine, results []*modelVM, err error) []*modelVM {
	time.Sleep(c.faultTime())
	others := slices.DeleteFunc(c.current(), func(m *machine) bool { return m == faulty })
	if err == nil || x.again == nil || x.refused || v.node != "" || c.rand.IntN(2) == 0 {
		return results
	}
	again, other := v.clone(), pick(c.world, others)
	if x = x.again(v); x.refused {
		return results
	}
	x.apply(again, other)
	if x.send(other, nil) == nil {
		return []*modelVM{again}
	}
	return append(results, again)
}

// settle waits until all nodes that can have leases, and have finished what was interrupted.
func (c *changer) settle() {
	for end, calm := time.Now().Add(recoveryTime), 0; calm < 6; time.Sleep(time.Second) {
		calm++
		for _, m := range c.current() {
			leased, _ := member.Read(m.up.Load().member, func(v agent.View) bool { return v.Leased })
			busy := slices.ContainsFunc(c.tasks(m), func(t v1.Task) bool {
				over, _ := t.End()
				return !over
			})
			if !leased || busy || len(m.up.Load().node.Config.Store().Transfers()) > 0 {
				calm = 0
			}
		}
		if time.Now().After(end) {
			c.failf("the cluster has not settled %v after the last fault", recoveryTime)
			return
		}
	}
}

func (c *changer) tasks(m *machine) (all []v1.Task) {
	_ = m.api.Do(c.t.Context(), http.MethodGet, "/v1/tasks", "", nil, &all)
	return all
}

// deleteDamaged deletes the snapshots that a VM lists as unusable. Only a change that has failed leaves one.
func (c *changer) deleteDamaged(v *modelVM) (n int) {
	m := c.through(v)
	all, _ := m.up.Load().node.Snapshots.List(v.name)
	for _, s := range all {
		if s.Problem != "" && !strings.Contains(s.Name, "+") {
			c.insist(m, http.MethodDelete, v.path()+"/snapshots/"+s.Name, nil)
			n++
		}
	}
	return n
}

// look requires that each VM exists exactly once: the changed one as one of some results, and the others as they were.
func (c *changer) look(v *modelVM, results []*modelVM, err error) {
	if found := c.survey()[results[0].id]; len(found) == 1 { // its next owner finds what the last one has not reported
		now := &modelVM{record: found[0]}
		c.stop(now)
		c.start(now, c.through(now))
		time.Sleep(time.Second)
		if c.deleteDamaged(now) > 0 && err == nil {
			c.failf("%s has a damaged snapshot after a change that has succeeded", now.name)
		}
	}
	found := c.survey()
	for _, o := range c.vms {
		may := []*modelVM{o}
		if o == v {
			may = results
		}
		i := slices.IndexFunc(may, func(r *modelVM) bool { return len(found[r.id]) == 1 && r.equal(found[r.id][0]) })
		if i < 0 {
			c.failf("the VM %v is now %v, after: %v", may[0].record, found[may[0].id], err)
			return
		}
		*o = *may[i]
	}
	for _, o := range c.deleted {
		if len(found[o.id]) > 0 {
			c.failf("the deleted VM %v is now %v", o.record, found[o.id])
		}
	}
	c.verifyAndWrite(v, c.hostOfVM(v))
	for _, m := range c.machines {
		if old := m.oldBoot.Load(); old != nil {
			c.checkSameState(old, c.current()[0].clusterState())
		}
	}
	if later := c.later; later != nil {
		c.later = nil
		later()
	}
}
