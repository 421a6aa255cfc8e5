package sim

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// faults injects faults for a duration.
func (s *Sim) faults(d time.Duration) {
	end := s.now + d
	s.net.cut = map[[2]string]bool{}
	s.net.bad = s.chance(0.7)
	late := s.now + s.between(0, d)
	for s.now < end && s.failed == nil {
		s.run(s.between(50*time.Millisecond, 1500*time.Millisecond), nil)
		if s.Late && s.now >= late {
			s.admit()
		}
		s.fault()
	}
	s.net.bad = false
	s.net.era++
	s.net.second = false
	s.net.cut = nil
	s.tracef("the faults are over")
	for _, n := range s.nodes {
		n.allocatable = n.memory
		n.stalled = min(n.stalled, s.now)
		n.stall(0)
		if !n.up {
			n.start()
		}
	}
}

// admit makes the last node a member.
func (s *Sim) admit() {
	if n := s.nodes[s.rand.IntN(len(s.nodes)-1)]; n.up {
		s.tracef("a user of %s admits the last node", n.name)
		n.post(n.boot, func(now core.Time) {
			_, _ = n.core.Propose(now, state.Change{AddMember: &state.Member{Name: s.nodes[len(s.nodes)-1].name}})
		})
	}
}

func (s *Sim) fault() {
	n, m := s.nodes[s.rand.IntN(len(s.nodes))], s.nodes[s.rand.IntN(len(s.nodes))]
	if s.Twin && s.chance(0.2) {
		s.net.second = !s.net.second
		s.tracef("the address of %s changes hands", s.nodes[len(s.nodes)-1].name)
	}
	if s.Suspend && s.chance(0.25) {
		s.suspend(m, max(0, s.between(-maxSuspension/2, maxSuspension)))
	}
	switch s.rand.IntN(13) {
	case 12:
		n.allocatable = uint64(s.rand.IntN(int(n.memory>>30)+1)) << 30
		s.tracef("%s has %d GiB for VMs", n.name, n.allocatable>>30)
	case 0, 1:
		s.outage(n)
	case 2:
		s.tracef("no way from %s to %s", n.name, m.name)
		s.net.cut[[2]string{n.name, m.name}] = true
	case 3:
		s.isolate(n)
	case 4, 5:
		s.tracef("all links are whole")
		clear(s.net.cut)
	case 6:
		if n.up {
			d := s.between(100*time.Millisecond, 5*time.Second)
			s.tracef("%s hangs for %v", n.name, d)
			n.stall(d)
		}
	case 7:
		if s.chance(0.2) {
			s.tracef("the power is off")
			for _, o := range s.nodes {
				s.outage(o)
			}
		}
	case 8:
		if s.VMs > 0 {
			s.edit(n, s.check.name(s.rand.IntN(s.VMs)))
		}
	default:
		s.migrate(n, m)
	}
}

// maxSuspension is short, so that suspensions also expire during the faults.
const maxSuspension = 15 * time.Second

// suspend simulates a user who suspends HA through a node, or with 0 ends that.
func (s *Sim) suspend(n *node, d time.Duration) {
	n.post(n.boot, func(now core.Time) {
		if known := n.core.State(); known != nil {
			s.tracef("a user of %s suspends HA for %v", n.name, d)
			_, _ = n.core.Propose(now, state.Change{Suspend: &state.Suspend{Serial: known.Suspension.Serial, For: d}})
		}
	})
}

// isolate cuts a node off, at the least in one direction.
func (s *Sim) isolate(n *node) {
	s.tracef("%s is cut off", n.name)
	for _, o := range s.nodes {
		s.net.cut[[2]string{n.name, o.name}] = true
		if s.chance(0.8) {
			s.net.cut[[2]string{o.name, n.name}] = true
		}
	}
}

// outage crashes a node and restarts it later, sometimes with an empty disk.
func (s *Sim) outage(n *node) {
	if !n.up {
		return
	}
	n.crash()
	down := n.boot
	s.after(s.between(100*time.Millisecond, 5*time.Second), func() {
		if n.up || n.boot != down {
			return
		}
		if s.chance(0.3) && s.mayLoseLog(n) {
			s.tracef("%s has forgotten everything", n.name)
			id := n.stored.ID
			n.stored = core.Stored{}
			if s.Broken.Vote && id != 0 {
				n.stored = n.first
			}
		}
		n.start()
	})
}

// mayLoseLog reports whether a node may lose its disk: all other voters have their logs. No cluster
// tolerates more losses.
func (s *Sim) mayLoseLog(n *node) bool {
	if s.Twin || s.Late {
		// Another node may have no address, or two may be becoming three: then neither of the two
		// can continue alone.
		return false
	}
	var best *node
	for _, o := range s.nodes {
		if o.up && o.core.Applied() > 0 && (best == nil || o.core.Applied() > best.core.Applied()) {
			best = o
		}
	}
	if best == nil {
		return false
	}
	voters, joint := best.core.Voters()
	if joint || len(voters) < 3 && !slices.ContainsFunc(s.record.May, func(id uint64) bool { return id != n.stored.ID }) {
		return false
	}
	for _, id := range voters {
		if !slices.ContainsFunc(s.nodes, func(o *node) bool { return o.stored.ID == id }) {
			return false
		}
	}
	return len(voters) >= 3 || !slices.ContainsFunc(s.nodes, func(o *node) bool { return o != n && o.awaitsVoterChange() })
}

// awaitsVoterChange reports whether the node's disk has a change of the voters, but not its commit. Such a
// node does not know that it is one of a pair, and so does not compete for the quorum disk.
func (n *node) awaitsVoterChange() bool {
	return slices.ContainsFunc(n.stored.Entries, func(e *raftpb.Entry) bool {
		return e.GetType() != raftpb.EntryNormal && e.GetIndex() > n.stored.Hard.GetCommit()
	})
}

// migrate simulates a live migration: the VM is frozen and copied, and then the log decides.
func (s *Sim) migrate(from, to *node) {
	if !from.up || s.now < from.stalled || s.VMs == 0 {
		return
	}
	s.handOver(from, s.check.name(s.rand.IntN(s.VMs)), to)
}

// handOver migrates one VM, if it runs on from.
func (s *Sim) handOver(from *node, name string, to *node) {
	g := from.guests[name]
	if g == nil || !from.running(g) {
		return
	}
	s.tracef("%s moves from %s to %s", name, from.name, to.name)
	s.check.recordRun(from, name, g)
	g.frozen = true
	boot, epoch := from.boot, g.epoch
	give := func(to string) {
		from.post(boot, func(now core.Time) {
			if from.guests[name] != g || g.halted {
				return
			}
			s.wait(from.core.CommitMigration(now, name, epoch, to), func(err error) {
				if err != nil && from.boot == boot && from.guests[name] == g && !g.halted {
					s.tracef("%s does not move: %v", name, err)
					s.after(time.Millisecond, func() {
						from.post(boot, func(now core.Time) { from.core.CommitMigration(now, name, epoch, from.name) })
					})
				}
			})
		})
	}
	s.after(s.between(time.Millisecond, 50*time.Millisecond), func() {
		give(to.name)
		if s.chance(0.3) { // the user cancels it
			s.after(s.between(0, 100*time.Millisecond), func() { give(from.name) })
		}
	})
}

// edit simulates a user who changes a VM through a node.
func (s *Sim) edit(n *node, name string) {
	n.post(n.boot, func(now core.Time) {
		known := n.core.State()
		if known == nil || known.VMs[name] == nil {
			return
		}
		v := known.VMs[name]
		version := v.Version
		change := state.Change{SetPower: &state.SetPower{VM: name, On: !v.On, Version: version}}
		if s.chance(0.5) { // the user changes it again
			s.after(s.between(0, 50*time.Millisecond), func() { s.edit(n, name) })
		}
		if s.chance(0.3) {
			changed := *v
			changed.Definition = fmt.Sprint(s.rand.Uint32())
			change = state.Change{Define: &changed}
		}
		id, err := n.core.Propose(now, change)
		if err != nil {
			s.fail("a change was refused: %v", err)
		}
		s.wait(id, func(err error) {
			if err == nil {
				s.check.acked[name] = max(s.check.acked[name], version+1)
			}
		})
	})
}

// wait calls do with the result of a request.
func (s *Sim) wait(id uint64, do func(error)) { s.waits[id] = do }

func (s *Sim) done(d core.Done) {
	if do := s.waits[d.Request]; do != nil {
		delete(s.waits, d.Request)
		do(d.Err)
	}
}
