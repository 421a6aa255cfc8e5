package nodesim

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

const (
	replicatedVM = "db"
	replicaPath  = "/v1/replicas/" + replicatedVM
	// resyncTime is how long a replica may take to be current again once the faults are over.
	resyncTime = 5 * time.Minute
)

// replication is a VM of one installation with a replica at the other.
type replication struct {
	source, standby *installation
	guest           *journalGuest
	stopGuest       func()
	seen            int // the last write that the replica was seen to have
	// points has the last write of each recovery point that was read, by its number.
	points     map[int]int
	fullCopies bool // the source has lost its snapshot
	force      bool // an earlier point was promoted, so the way back has no common snapshot
}

// runWithStandby replicates a VM amid faults of both clusters and of their link, promotes the replica, and
// replicates back.
func runWithStandby(w *world, seed uint64) {
	far := newRoomWithKeys(w.t, ^seed, w.medium, "far-keys")
	defer w.end()
	defer far.end()
	life, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	r := &replication{source: &installation{life: life}, standby: &installation{life: life}, points: map[int]int{}}
	r.source.poolAdmin, r.source.far = &poolAdmin{admin: &admin{world: w}}, r.standby
	r.standby.poolAdmin, r.standby.far = &poolAdmin{admin: &admin{world: far}}, r.source
	w.build(w.randomLayout())
	far.build(far.randomLayout())
	r.source.connect()
	r.standby.connect()
	d := definition(replicatedVM)
	for i := range journalDisks {
		name := fmt.Sprint(replicatedVM, i)
		require.NoError(w.t, w.machines[0].pool().Create(name, journalSlots*slotSize))
		d.Disks = append(d.Disks, onPool(name))
	}
	w.protect(d)
	r.startGuest(nil)
	defer func() { r.stopGuest() }()
	time.Sleep(5 * time.Second)
	far.must(far.machines[0], http.MethodPut, replicaPath, r.standby.replicaSettings())
	for _, phase := range []func(){r.disturb, r.disturb, r.catchUp, r.loseBase, r.promote, r.reverse, r.disturb, r.catchUp, r.source.awaitWhole, r.standby.awaitWhole} {
		if !w.t.Failed() {
			phase()
		}
	}
}

func (r *replication) startGuest(flushed []time.Time) {
	r.guest = &journalGuest{guest: &guest{w: r.source.world, name: replicatedVM}, flushed: flushed}
	r.stopGuest = r.guest.start()
}

func (s *installation) replicas() []v1.Replica {
	all, err := s.machines[0].api.Replicas().List(s.t.Context())
	require.NoError(s.t, err)
	return all
}

// amidFaults sends a request to any machine, and injects faults on both sides while it is under way.
func (s *installation) amidFaults(path string, body any) {
	through := pick(s.world, s.machines)
	s.background(func() { _ = s.ask(through, http.MethodPost, path, body) })
	time.Sleep(s.between(0, pick(s.world, []time.Duration{300 * time.Millisecond, 3 * time.Second})))
	for s.rand.IntN(5) < 3 {
		side := pick(s.world, []*installation{s, s.far})
		if s.rand.IntN(5) == 0 {
			side.inject(side.linkCut, nil, side.faultTime())
		} else {
			side.randomPoolFault(pick(side.world, side.machines))
		}
	}
}

// insist repeats a request until done holds. No fault is under way.
func (s *installation) insist(method, path string, body any, done func(error) bool) {
	var err error
	for end := time.Now().Add(recoveryTime); !s.t.Failed(); time.Sleep(10 * time.Second) {
		if err = s.askPatiently(pick(s.world, s.machines), method, path, body); done(err) {
			return
		}
		if time.Now().After(end) {
			s.failf("without a fault, %s %s: %v", method, path, err)
		}
	}
}

func succeeded(err error) bool { return err == nil }

func (r *replication) recover() {
	r.source.inTurn(r.source.recover, r.source.awaitWhole)
	r.standby.inTurn(r.standby.recover, r.standby.awaitWhole)
}

// disturb mixes syncs, migrations and faults. It then cuts the link, so that no sync repairs what they have left.
func (r *replication) disturb() {
	s := r.source
	for range steps / 2 {
		if s.rand.IntN(3) == 0 {
			at, move := s.place(r.guest.guest), v1.Move{To: pick(s.world, s.machines).name}
			s.background(func() { _ = s.ask(at, http.MethodPost, "/v1/vms/"+replicatedVM+"/move", move) })
		}
		r.standby.amidFaults(replicaPath+"/sync", nil)
		time.Sleep(s.between(0, 20*time.Second))
	}
	defer r.standby.linkCut(nil)()
	r.recover()
	if !s.t.Failed() {
		r.inspect()
	}
}

// inspect reads the replica by a failover test. It has one instant, which is as recent as its status says.
func (r *replication) inspect() {
	s := r.standby
	status := s.replicas()[0]
	if status.Age == nil && (r.seen == 0 || r.force) {
		return
	}
	last := r.read(0)
	if !s.t.Failed() {
		r.checkRecent(last, status.Taken)
	}
	for _, p := range s.replicas()[0].Points {
		if !s.t.Failed() && p.Held { // the others may expire meanwhile
			r.checkPoint(p, r.read(p.Number))
		}
	}
	if len(status.Points) > 0 && !s.t.Failed() {
		first := status.Points[len(status.Points)-1]
		if first.Number != 1 {
			s.failf("the first point of the day has expired: %+v", status.Points)
		}
		r.checkPoint(first, r.read(first.Number))
	}
}

// read returns the last write of a recovery point; 0 is the newest.
func (r *replication) read(point int) int {
	s := r.standby
	s.insist(http.MethodPost, replicaPath+"/test", v1.TestReplica{Point: point}, succeeded)
	if s.t.Failed() {
		return 0
	}
	defer s.insist(http.MethodDelete, replicaPath+"/test", nil, succeeded)
	return s.readJournal(replicatedVM + "-test")
}

// checkPoint requires that a recovery point is as recent as it says, and never changes.
func (r *replication) checkPoint(p v1.RecoveryPoint, last int) {
	r.standby.logf("recovery point %d has write %d", p.Number, last)
	if before, known := r.points[p.Number]; known && last != before {
		r.standby.failf("recovery point %d had write %d, and now has write %d", p.Number, before, last)
	} else if least := r.guest.flushedBefore(p.Taken); last < least {
		r.standby.failf("recovery point %d has write %d, and must have write %d", p.Number, last, least)
	}
	r.points[p.Number] = last
}

// loseBase deletes the source's snapshot in half of the seeds. The replica must stay as it is until a resync.
func (r *replication) loseBase() {
	s := r.standby
	if s.rand.IntN(2) == 0 {
		return
	}
	for end := time.Now().Add(resyncTime); !s.replicas()[0].NeedsResync; time.Sleep(20 * time.Second) {
		if time.Now().After(end) {
			s.failf("the syncs go on without the source's snapshot: %+v", s.replicas()[0].ReplicaStatus)
			return
		}
		all, _ := r.source.machines[0].api.Snapshots().List(s.t.Context(), replicatedVM)
		for _, x := range all {
			_ = r.source.machines[0].api.Snapshots().Delete(s.t.Context(), replicatedVM, x.Name) // a sync may have it open
		}
	}
	newest := s.replicas()[0].Points[0]
	r.checkPoint(newest, r.read(0))
	s.amidFaults(replicaPath+"/sync", nil)
	r.recover()
	r.checkPoint(newest, r.read(0))
	s.insist(http.MethodPut, fmt.Sprint(replicaPath, "/points/", newest.Number, "/hold"), nil, succeeded)
	s.amidFaults(replicaPath+"/resync", nil)
	r.recover()
	s.insist(http.MethodPost, replicaPath+"/resync", nil, succeeded)
	r.fullCopies = true
	r.catchUp()
	r.checkPoint(newest, r.read(newest.Number))
}

func (r *replication) checkRecent(last int, taken time.Time) {
	r.standby.logf("the replica has write %d", last)
	if least := max(r.seen, r.guest.flushedBefore(taken)); last < least {
		r.standby.failf("the replica has write %d, and must have write %d", last, least)
	}
	r.seen = last
}

// catchUp waits for a scheduled sync. No fault may have caused a full copy.
func (r *replication) catchUp() {
	s, began := r.standby, time.Now()
	for !s.replicas()[0].Taken.After(began) {
		time.Sleep(5 * time.Second)
		if time.Since(began) > resyncTime {
			s.failf("the replica has not caught up: %+v", s.replicas()[0].ReplicaStatus)
			return
		}
	}
	if status := s.replicas()[0]; status.FullCopies > 0 && !r.fullCopies {
		s.failf("%d disks were copied in full", status.FullCopies)
	}
	r.inspect()
}

// holder is the machine that has the promoted VM, or nil.
func (s *installation) holder() (found *machine) {
	for _, m := range s.machines {
		if _, err := m.up.Load().node.VMs.Find(replicatedVM); err == nil {
			if found != nil {
				s.failf("%s and %s have the promoted VM", found.name, m.name)
			}
			found = m
		}
	}
	return found
}

// promote moves the VM to the standby, as planned or with the link cut, and then perhaps from its first recovery
// point. A planned promotion loses no write.
func (r *replication) promote() {
	s, how := r.standby, v1.PromoteReplica{Unplanned: r.standby.rand.IntN(2) == 0}
	taken, stop := s.replicas()[0].Taken, func() {
		r.stopGuest()
		r.source.insist(http.MethodPost, "/v1/vms/"+replicatedVM+"/stop", nil, succeeded)
	}
	points := s.replicas()[0].Points
	first := points[len(points)-1]
	if r.force = how.Unplanned && len(points) > 1 && s.rand.IntN(2) == 0; r.force {
		how.Point = first.Number
	}
	if how.Unplanned {
		defer stop()
		defer s.linkCut(nil)()
	} else {
		stop()
		taken = time.Now()
	}
	s.amidFaults(replicaPath+"/promote", how)
	r.recover()
	s.insist(http.MethodPost, replicaPath+"/promote", how, func(error) bool { return len(s.replicas()) == 0 })
	if s.t.Failed() {
		return
	}
	at := s.holder()
	require.NotNil(s.t, at, "no node has the promoted VM")
	s.must(at, http.MethodPost, "/v1/vms/"+replicatedVM+"/protect", v1.Protect{})
	s.must(at, http.MethodPost, "/v1/vms/"+replicatedVM+"/start", nil)
	last := s.readJournal(replicatedVM)
	if r.force {
		r.checkPoint(first, last)
		r.seen = last
	} else {
		r.checkRecent(last, taken)
	}
}

// reverse makes the old VM a replica of the promoted one.
func (r *replication) reverse() {
	r.source, r.standby = r.standby, r.source
	r.points = map[int]int{}
	r.fullCopies = false
	r.startGuest(slices.Repeat([]time.Time{{}}, r.seen))
	s, how := r.standby, v1.ReverseReplica{Settings: r.standby.replicaSettings(), Force: r.force}
	s.amidFaults(replicaPath+"/reverse", how)
	r.recover()
	s.insist(http.MethodPost, replicaPath+"/reverse", how, func(error) bool { return s.machines[0].up.Load().member.VM(replicatedVM) == nil })
}
