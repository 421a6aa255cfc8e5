package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/release"
	"ringo/storage/pool"
)

// pointMark is part of the names of the snapshots in which a promotion preserves the other recovery points.
const pointMark = "@point-"

// point is a recovery point: a complete instant as it is listed in the newest manifest.
type point struct {
	Number   int       `json:"number"`
	Taken    time.Time `json:"taken"`
	Manifest string    `json:"manifest"`
	Disks    []disk    `json:"disks"`
	pointHold
}

// pointHold exempts a point from retention.
type pointHold struct {
	Held bool `json:"held,omitempty"`
	// Reason says why a sync held the point. It is empty if an administrator did.
	Reason string `json:"reason,omitempty"`
}

// points returns the recovery points of a complete instant, including its own, sorted by number. x may be nil.
func (x *instant) points() []point {
	if x == nil || x.BaseOnly {
		return nil
	}
	all := append(slices.Clone(x.Others), point{x.Number, x.Taken, x.manifest, x.Disks, x.pointHold})
	slices.SortFunc(all, func(a, b point) int { return cmp.Compare(a.Number, b.Number) })
	return all
}

// newestNumber returns the number of the newest recovery point, or 0 if there
// is none.
func (x *instant) newestNumber() int {
	if all := x.points(); len(all) > 0 {
		return all[len(all)-1].Number
	}
	return 0
}

func errNoPoint(name string, number int) error {
	return errcode.NotFound.Suggest(fmt.Sprintf("the replica %s has no recovery point %d", name, number), remedy.ListRecoveryPoints.For(name))
}

// at returns the instant of a recovery point, with Others set to all other points. Number 0 selects the point of
// the newest manifest.
func (h *lockedReplica) at(number int) (*instant, error) {
	all := h.complete.points()
	if len(all) == 0 {
		return nil, errcode.Conflict.New("the replica "+h.Name+" has no complete copy yet", "")
	}
	number = cmp.Or(number, h.complete.Number)
	i := slices.IndexFunc(all, func(p point) bool { return p.Number == number })
	if i < 0 {
		if err := h.checkEarlierPoints(); err != nil && number < h.complete.Number {
			return nil, err
		}
		return nil, errNoPoint(h.Name, number)
	}
	x := new(*h.complete)
	if number != x.Number {
		var err error
		if x, err = h.read(all[i].Manifest); err != nil {
			return nil, err
		}
		x.Promoting, x.pointHold = "", all[i].pointHold
		x.Others = slices.Delete(all, i, i+1)
	}
	return x, nil
}

// intactAt returns the instant of a recovery point like at, but fails if one of its volumes or snapshots is
// missing.
func (h *lockedReplica) intactAt(number int) (*instant, error) {
	x, err := h.at(number)
	if k := x.findDisk(func(k disk) bool { return !h.isIntact(&k) }); k != nil {
		return nil, errcode.Conflict.New("the volume "+k.Volume+" or its snapshot is not there any more", "sync the replica, or choose another recovery point")
	}
	return x, err
}

// rewrite commits x, a copy of the newest complete instant with different points or holds, and deletes what has
// expired. A partial instant is committed again after it, so an interrupted sync keeps its progress.
func (h *lockedReplica) rewrite(x instant) error {
	partial := h.partial
	err := h.commit(x)
	if err == nil && partial != nil {
		err = h.commit(*partial)
	}
	if err != nil {
		return err
	}
	return h.tidy(true, h.complete, h.partial)
}

// SetHold holds a recovery point so that it does not expire, or releases it. Both clear the health problem that an
// automatic hold raises.
func (m *Manager) SetHold(ctx context.Context, name string, number int, hold bool) error {
	end, err := m.begin(ctx, name, interrupting)
	if err != nil {
		return err
	}
	defer end()
	defer m.env.Events.Changed("volumes")
	d, err := m.find(name)
	if err != nil {
		return err
	}
	if err := m.env.Node.Level().Require(release.Level04, "holding a recovery point"); err != nil && hold {
		return err
	}
	h, err := m.lockAndLoad(d)
	if err != nil {
		return err
	}
	defer h.unlock()
	x, err := h.at(0)
	if err = cmp.Or(err, h.checkNotPromoting()); err != nil {
		return err
	}
	x.Others = slices.Clone(x.Others)
	was := &x.pointHold
	if i := slices.IndexFunc(x.Others, func(p point) bool { return p.Number == number }); i >= 0 {
		was = &x.Others[i].pointHold
	} else if number != x.Number {
		return errNoPoint(name, number)
	}
	if !hold && !was.Held {
		return errcode.Conflict.Suggest(fmt.Sprintf("the point %d of the replica %s is not held", number, name), remedy.ListHeldPoints.For(name))
	}
	*was = pointHold{Held: hold}
	x.Others = d.retention().apply(x.points())
	err = h.rewrite(*x)
	status := h.storedStatus(d)
	status.setPoints(h.complete)
	h.setStatus(d, status)
	return err
}

// keepPoints turns the disks of the recovery points that were not promoted into plain snapshots of their volumes.
// Promoting the wrong point thus loses no data. Unless all is set, it keeps only the held points. It is safe to
// repeat.
func (h *lockedReplica) keepPoints(promoted *instant, all bool) (notes []string, err error) {
	var kept []string
	for _, p := range promoted.Others {
		for _, k := range p.Disks {
			if !all && !p.Held {
				break
			}
			name, err := h.keepDisk(promoted, p, k)
			if err != nil {
				return nil, fmt.Errorf("recovery point %d: %w", p.Number, err)
			}
			if name != "" {
				kept = append(kept, name)
			}
		}
	}
	if len(kept) > 0 {
		notes = append(notes, fmt.Sprintf("the disks of other recovery points stay as snapshots until you delete them, such as %s (%d in all)", kept[len(kept)-1], len(kept)))
	}
	bare := *h.complete
	bare.Others = nil
	return notes, h.tidy(true, &bare)
}

// keepDisk preserves the snapshot of a point's disk under a plain name, which it returns. It returns "" if the
// snapshot is gone, or the promoted instant has the same content.
func (h *lockedReplica) keepDisk(promoted *instant, p point, k disk) (string, error) {
	store, volume, err := h.env.Node.Pools.Volume(k.Volume)
	if err != nil {
		return "", err
	}
	suffix := fmt.Sprintf("%s%s-%s-%d", pointMark, p.Taken.UTC().Format("20060102T1504Z"), h.ID, p.Number)
	name := volume + suffix
	if !h.hasSlabs(k.Volume) && pool.CheckName(name) != nil {
		name = fmt.Sprintf("%.20s-%d%s", volume, k.Number, suffix)
	}
	full := strings.TrimSuffix(k.Volume, volume) + name
	if !h.has(full) {
		same := promoted.findDisk(func(o disk) bool { return o.Volume == k.Volume })
		if !h.has(k.Snapshot) || same != nil && !h.differ(k.Snapshot, same.Snapshot) {
			return "", nil
		}
		c, err := store.Capture(pool.Pair{Volume: nameOf(k.Snapshot), Snapshot: name})
		if err == nil {
			err = c.Commit()
		}
		if err != nil {
			return "", err
		}
	}
	if err := store.Delete(nameOf(k.Snapshot)); err != nil && !absent(err) { // delete it now, because a pool can hold only so many volumes
		return "", err
	}
	return full, nil
}

// lockAndLoadAt locks a replica and loads its manifests for a failover test or a promotion. A damaged newest
// manifest is tolerated if number selects an earlier point.
func (m *Manager) lockAndLoadAt(d *definition, number int) (*lockedReplica, error) {
	h, err := m.acquire(d)
	if err != nil {
		return nil, err
	}
	if err = h.load(); errors.Is(err, errDamaged) && h.complete != nil {
		if number != 0 && number <= h.complete.newestNumber() {
			h.listOrphans()
			return h, nil
		}
		err = errcode.Conflict.Suggest(fault.Summary(err), remedy.ChooseEarlierPoint.For(fmt.Sprint(h.complete.newestNumber())))
	}
	if err != nil {
		h.unlock()
		return nil, err
	}
	return h, nil
}

// listOrphans adds a point without a manifest for each snapshot that no readable manifest names. These snapshots
// have the newest data, and a promotion then keeps them.
func (h *lockedReplica) listOrphans() {
	named := neededBy(h.Pool, h.complete, h.partial)
	for _, p := range h.env.Node.Pools.Stores() {
		for _, v := range p.Volumes() {
			full := p.Name + "/" + v.Name
			if volume, _, is := strings.Cut(full, h.snapshotMark()); is && !named[full] {
				orphan := point{Number: h.complete.newestNumber() + 1, Taken: time.Now(), Disks: []disk{{Volume: volume, Snapshot: full}}}
				h.complete.Others = append(h.complete.Others, orphan)
			}
		}
	}
}

// storedPoint is a recovery point in the stored status. Its JSON keys are short, because space in the replicated
// tables is scarce.
type storedPoint struct {
	Number int   `json:"n"`
	Taken  int64 `json:"t"` // in Unix seconds
	pointHold
}

func (s *storedStatus) setPoints(x *instant) {
	s.Points = nil
	for _, p := range x.points() {
		s.Points = append(s.Points, storedPoint{p.Number, p.Taken.Unix(), p.pointHold})
	}
}

// listPoints describes the points, the newest first.
func (s *storedStatus) listPoints() (all []v1.RecoveryPoint) {
	if len(s.Points) == 0 && !s.Taken.IsZero() { // the status was stored by release 0.3
		return []v1.RecoveryPoint{{Number: firstPoint, Taken: s.Taken.UTC().Truncate(time.Second)}}
	}
	for _, p := range slices.Backward(s.Points) {
		all = append(all, v1.RecoveryPoint{Number: p.Number, Taken: time.Unix(p.Taken, 0).UTC(), Held: p.Held, Reason: p.Reason})
	}
	return all
}
