package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/node/snapshot"
	"ringo/storage/checkpoint"
)

// Promote begins a task that makes a replica a stopped VM of this node. Repeating it completes one that
// was interrupted.
func (m *Manager) Promote(user, name string, p v1.PromoteReplica) (*task.Task, error) {
	if p.Unplanned = p.Unplanned || p.Point != 0; p.Force && !p.Unplanned {
		return nil, fault.Field("force", "it is only for an unplanned promotion")
	}
	return m.start(user, name, "promote", interrupting, func(ctx context.Context, d *definition, t *task.Task) error {
		abandoned, err := m.abandonTest(ctx, name)
		if err != nil {
			return err
		}
		h, err := m.lockAndLoadAt(d, p.Point)
		if absent(err) && m.hasVM(name) {
			if _, err = m.discard(d); err == nil {
				t.SetResult(m.forget(ctx, name)...)
			}
			return err
		} else if err != nil {
			return err
		}
		defer h.unlock()
		notes, err := h.promote(ctx, p, t.Progress)
		t.SetResult(append(notes, abandoned...)...)
		return err
	})
}

func (h *lockedReplica) promote(ctx context.Context, o v1.PromoteReplica, progress func(done, total uint64)) (notes []string, err error) {
	begun := h.complete != nil && h.complete.Promoting != ""
	switch {
	case begun && h.complete.Promoting != h.env.Self && !o.Force:
		return nil, errcode.Conflict.Suggest("its promotion has begun on node "+h.complete.Promoting+", which may have the VM", remedy.ForcePromotion)
	case begun && o.Point != 0 && o.Point != h.complete.Number:
		return nil, errcode.Conflict.New(fmt.Sprintf("its promotion from recovery point %d has begun", h.complete.Number), "repeat that")
	case begun:
	case h.hasVM(h.Name):
		return nil, errcode.Conflict.New("there is a VM "+h.Name+" already", "rename or delete it")
	case o.Unplanned:
		notes, err = h.checkSourceGone(ctx, o.Force)
	default:
		err = h.lastSync(ctx, progress)
	}
	if err != nil {
		return nil, err
	}
	x, err := h.intactAt(o.Point)
	if err != nil {
		return nil, err
	}
	p, err := h.plan(x, h.Name, x.volumes(), h.Networks)
	if err == nil && begun && h.hasVM(h.Name) {
		err = h.completeVM(p, x)
	} else if err == nil {
		err = h.makeVM(ctx, p, *x)
	}
	if err != nil {
		return nil, err
	}
	notes = append(append(notes, fmt.Sprintf("the VM %s is the source's as of %s UTC; it is stopped, and has autostart off", h.Name, x.Taken.UTC().Format(time.DateTime))), p.notes...)
	if now, err := h.env.Node.VMs.Identity(h.Name); err == nil && now.ID() != "" && p.Identity.ID != "" && string(now.ID()) != p.Identity.ID {
		notes = append(notes, "it has a new ID, since a VM of this cluster has the source's; both have the same UUID and MAC addresses")
	}
	kept, err := h.keepPoints(x, o.Unplanned || x.Number != x.newestNumber())
	notes = append(notes, kept...)
	if err != nil {
		return notes, errcode.Conflict.Suggest("the VM is complete, but the other recovery points are not kept as snapshots yet: "+fault.Summary(err),
			remedy.PromoteOrDeletePoints.For(h.Name))
	}
	if err := h.keepBase(ctx, x); errors.Is(err, errChanged) || errors.Is(err, errEarlierPoint) {
		notes = append(notes, "the way back will copy all: "+fault.Summary(err))
	} else if err != nil {
		return notes, errcode.Conflict.Suggest("the VM is complete, but has no snapshot for the way back yet: "+fault.Summary(err),
			remedy.PromoteOrDeleteReplica.For(h.Name))
	}
	if err := h.dissolve(); err != nil {
		return notes, fmt.Errorf("the VM is complete, but the replica is not removed yet: %w", err)
	}
	notes = append(notes, "the source still has its VM, and may start it; make that a replica with ringoctl replica reverse")
	return append(notes, h.forget(ctx, h.Name)...), nil
}

func (h *lockedReplica) checkNotPromoting() error {
	if h.complete != nil && h.complete.Promoting != "" {
		return errcode.Conflict.New("its promotion on node "+h.complete.Promoting+" was interrupted", "repeat that")
	}
	return nil
}

var errRunning = errors.New("the VM is running at the source")

// askRunning reports whether any node of the source has the VM on.
func (m *Manager) askRunning(ctx context.Context, d *definition) (bool, error) {
	_, state, err := m.reach(ctx, d)
	return state.Running, err
}

func (h *lockedReplica) checkSourceGone(ctx context.Context, force bool) (notes []string, err error) {
	switch running, err := h.askRunning(ctx, h.definition); {
	case err != nil:
		return []string{"the source cannot be asked whether the VM is running; make sure that it is not before you start this one"}, ctx.Err()
	case running && !force:
		return nil, errcode.Conflict.WrapSuggest(errRunning, remedy.StopSourceOrForce)
	case running:
		return []string{"the VM is running at the source, with the same MAC addresses"}, nil
	}
	return []string{"the source answers, and keeps what the VM has written since the last sync"}, nil
}

// lastSync copies a VM that is off, and stays off.
func (h *lockedReplica) lastSync(ctx context.Context, progress func(done, total uint64)) error {
	checkOff := func() error {
		running, err := h.askRunning(ctx, h.definition)
		if err != nil {
			return errcode.Conflict.Suggest(fault.Summary(err), remedy.PromoteUnplanned)
		} else if running {
			return errcode.Conflict.Wrap(errRunning, "shut it down first")
		}
		return nil
	}
	// The second sync is short, and has what a start and a stop during a long one have written.
	for range 2 {
		if err := checkOff(); err != nil {
			return err
		}
		if _, err := h.sync(ctx, false, progress); err != nil {
			return err
		}
	}
	return checkOff()
}

// makeVM gives the volumes the content of an instant, and defines its VM.
func (h *lockedReplica) makeVM(ctx context.Context, p *plan, x instant) error {
	check := p.RestoreVM
	check.Check = true
	if err := cmp.Or(h.env.DefineVM(check), h.checkUnused(ctx, x.volumes()...), ctx.Err()); err != nil {
		return err
	}
	for i := range x.Disks {
		if err := h.revert(&x.Disks[i]); err != nil {
			return err
		}
	}
	x.Promoting = h.env.Self
	if err := h.commit(x); err != nil {
		return err
	}
	err := h.tidy(true, h.complete) // the new disks of a partial instant
	if err == nil {
		err = h.env.DefineVM(p.RestoreVM)
	}
	if err != nil && !h.hasVM(h.Name) {
		err = errors.Join(err, h.undoPromotion())
	}
	return err
}

// undoPromotion clears the mark of a promotion, so that syncs continue from the newest point.
func (h *lockedReplica) undoPromotion() error {
	x, err := h.at(h.complete.newestNumber())
	if err != nil {
		return err
	}
	x.Promoting = ""
	return h.commit(*x)
}

// completeVM finishes a promotion that a restart interrupted after the VM was defined, but before its NVRAM was
// written.
func (h *lockedReplica) completeVM(p *plan, x *instant) error {
	v, err := h.env.Node.VMs.Find(h.Name)
	if err != nil || v.IsHA() {
		return nil // it was protected since
	}
	if slices.ContainsFunc(x.volumes(), func(volume string) bool { return !slices.Contains(v.Latest().Volumes(), volume) }) {
		return errcode.Conflict.New("there is a VM "+h.Name+" that lacks the replica's volumes", "rename it; or, if it is the promoted one, remove the replica")
	}
	if content, err := v.NVRAM().Get(); err != nil || len(content) > 0 || len(p.NVRAM) == 0 {
		return err
	}
	return v.NVRAM().SetCopy(p.NVRAM)
}

// reverseKey is the key of the exports by which a former source follows the VM that was promoted from
// one of its snapshots.
func reverseKey(r v1.SnapshotRef) string { return r.Name + " " + r.ID }

// keepBase gives the new VM a snapshot that is equal to the source's, as the base of the way back.
func (h *lockedReplica) keepBase(ctx context.Context, x *instant) error {
	if x.Snapshot.Name == "" {
		return nil // it has no volumes
	}
	if x.Number != x.newestNumber() {
		return errEarlierPoint
	}
	exports, key := h.env.Node.Exports, reverseKey(x.Snapshot)
	isEqual := func(about *checkpoint.About) bool {
		return about != nil && x.findDisk(func(k disk) bool {
			taken := about.Volumes[k.Volume]
			return taken != "" && (h.differ(k.Snapshot, taken) || slices.Index(snapshot.DiskVolumes(about), k.Volume) != k.Number)
		}) == nil
	}
	earlier, err := exports.Bases(h.Name) // of an interrupted promotion
	if err != nil || slices.ContainsFunc(earlier, func(b snapshot.Base) bool { return snapshot.BelongsTo(b.Name, key) && isEqual(b.About) }) {
		return err
	}
	if err := exports.PruneBases(h.Name, key); err != nil {
		return err
	}
	about, err := exports.TakeFirstBase(ctx, h.Name, key)
	if err == nil && !isEqual(about) {
		// One that stayed would make the way back wrong.
		err = cmp.Or(exports.PruneBases(h.Name, key), errChanged)
	}
	return err
}

var (
	errChanged      = errcode.Conflict.New("the VM was started or changed during its promotion", "")
	errEarlierPoint = errcode.Conflict.New("the source has a snapshot only of the newest recovery point, so ringoctl replica reverse needs --force", "")
)

// differ reports whether two snapshots of a volume may have different contents.
func (m *Manager) differ(a, b string) bool {
	p, name, err := m.env.Node.Pools.Volume(a)
	if err != nil {
		return true
	}
	for _, pair := range [][2]string{{name, nameOf(b)}, {nameOf(b), name}} { // either may be the larger one
		c, err := p.Compare(pair[0], pair[1])
		if err != nil {
			return true
		}
		_, n := c.Next(0)
		_ = c.Close()
		if n > 0 {
			return true
		}
	}
	return false
}
