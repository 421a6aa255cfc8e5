package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/machine/nvram"
	"ringo/node/snapshot"
	"ringo/storage/block"
	"ringo/storage/pool"
)

const (
	// syncHeap is the host memory of a sync: its buffers, and an export in JSON.
	syncHeap = 8 << 20
	// maxText bounds the names and IDs that the source sends.
	maxText = 255
	// maxNotes bounds the status.
	maxNotes = 8
)

// Sync begins a task that brings a replica up to date.
func (m *Manager) Sync(user, name string) (*task.Task, error) {
	return m.start(user, name, "sync", waiting, func(ctx context.Context, d *definition, t *task.Task) error {
		notes, err := m.lockAndSync(ctx, d, false, t.Progress)
		t.SetResult(notes...)
		return err
	})
}

func (m *Manager) lockAndSync(ctx context.Context, d *definition, confirmed bool, progress func(done, total uint64)) (notes []string, err error) {
	if err := ctx.Err(); err != nil { // an operation that interrupts syncs is waiting behind this one
		return nil, err
	}
	h, err := m.lockAndLoad(d)
	m.noteLock(d.Name, err)
	if err != nil {
		return nil, err
	}
	defer h.unlock()
	return h.sync(ctx, confirmed, progress)
}

// syncing holds the state of one sync.
type syncing struct {
	*lockedReplica
	source   *source
	progress func(done, total uint64)
	// confirmed means that an administrator allows full copies of disks that have no common snapshot.
	confirmed bool

	// exported is the instant that the source has last described; nil before that.
	exported *instant

	received   uint64
	fullCopies int
	notes      []string
}

// sync completes any interrupted sync, copies the source's current state, and publishes the status.
func (h *lockedReplica) sync(ctx context.Context, confirmed bool, progress func(done, total uint64)) (notes []string, err error) {
	s, status := &syncing{lockedReplica: h, progress: progress, confirmed: confirmed}, h.storedStatus(h.definition)
	if confirmed && status.NeedsResync { // clear it now, since the copy may take days
		status.NeedsResync, status.Error = false, ""
		h.setStatus(h.definition, status)
	}
	status.Tried = time.Now()
	if err = s.run(ctx); errors.Is(err, pool.ErrReserve) && len(h.complete.points()) > 1 {
		err = errcode.Conflict.Suggest(fault.Summary(err), remedy.KeepFewerPoints.For(h.Name))
	}
	if x := s.exported; x != nil {
		status.VMID, status.VMName = x.Identity.ID, x.Name
	}
	status.NeedsResync = isNoBase(err) || status.NeedsResync && err != nil
	status.PoolCrowded = h.isCrowded()
	status.setPoints(h.complete)
	if text := fault.Summary(err); text != status.Error && err != nil && ctx.Err() == nil {
		h.env.Node.Log.Warnf("replica %s: %s", h.Name, text)
	}
	status.Error = fault.Summary(err)
	if ctx.Err() != nil && err != nil {
		status.Error = "the sync was interrupted"
	}
	status.Received, status.FullCopies, status.Obstacle = s.received, status.FullCopies+s.fullCopies, ""
	if x := h.complete; x != nil && !x.BaseOnly {
		p, obstacle := h.plan(x, h.Name, x.volumes(), h.Networks)
		status.Taken = x.Taken
		status.Size = x.size()
		status.Obstacle = fault.Summary(obstacle)
		s.notes = append(s.notes, p.notes...)
	}
	status.Notes = s.notes[:min(len(s.notes), maxNotes)]
	if h.confirm() == nil {
		h.setStatus(h.definition, status)
	} else {
		h.noteLock(h.Name, err)
	}
	return s.notes, err
}

func (s *syncing) run(ctx context.Context) error {
	if err := s.checkNotPromoting(); err != nil {
		return err
	}
	if s.Reversed && s.complete == nil && s.hasVM(s.Name) { // a sync would end the source's base
		return errcode.Conflict.New("its reversal was interrupted", "repeat that")
	}
	if s.complete != nil {
		if err := s.checkUnused(ctx, s.complete.volumes()...); err != nil {
			return err
		}
	}
	if err := fault.Reserve(s.env.Heap, syncHeap, "the sync of a replica"); err != nil {
		return err
	}
	defer s.env.Heap.Give(syncHeap)
	defer s.env.Events.Changed("volumes")
	if err := s.expire(); err != nil {
		return err
	}
	var at v1.ExportSource
	var err error
	if s.source, at, err = s.reach(ctx, s.definition); err != nil {
		return err
	}
	if p := s.partial; p != nil && (!slices.Contains(at.Snapshots, p.Snapshot) || slices.ContainsFunc(p.Disks, func(k disk) bool { return !s.isIntact(&k) })) {
		s.partial = nil
	}
	s.confirmed = s.confirmed || s.partial != nil && s.partial.Confirmed
	if err := cmp.Or(s.checkBase(at), s.checkSameVM(at)); err != nil {
		return err
	}
	if s.partial != nil {
		if err := s.pull(ctx, s.partial); errors.Is(err, errCannotResume) {
			s.partial = nil
		} else if err != nil {
			return err
		}
	}
	if err := s.pull(ctx, nil); err != nil {
		return err
	}
	// Otherwise the source deletes the old base at the next sync.
	_, _ = s.source.bases(ctx, v1.ExportBases{Key: s.Key, Prune: true, Keep: []string{s.complete.Snapshot.Name}})
	return nil
}

var errCannotResume = errors.New("the interrupted sync cannot be completed")

// pull copies one instant: a new one, or the rest of a partial one.
func (s *syncing) pull(ctx context.Context, resume *instant) error {
	if err := s.tidy(true, s.complete, s.partial); err != nil {
		return err
	}
	n, taken := v1.NewExport{Key: s.Key}, time.Now()
	if s.complete != nil {
		n.Base = s.complete.Snapshot
	}
	if resume != nil {
		n.Resume, taken = resume.Snapshot, resume.Taken
	}
	export, err := s.source.open(ctx, n)
	if resume != nil && (hasStatus(err, http.StatusNotFound) || hasStatus(err, http.StatusConflict)) {
		return errCannotResume
	} else if err != nil {
		return err
	}
	x, err := s.describe(export, taken)
	var open []block.Disk
	if err == nil {
		s.exported = x
		open, err = s.prepare(ctx, export, x, resume)
	}
	if err != nil {
		_ = s.source.close(ctx, export) // else it ends by itself
	} else {
		err = s.fill(ctx, export, x, open)
	}
	for _, d := range open {
		_ = d.Close() // they were flushed, or are reverted by the next sync
	}
	if _, unknown := errors.AsType[*commitError](err); unknown {
		return err
	}
	return cmp.Or(err, s.tidy(true, s.complete, s.partial))
}

// describe checks an export, and makes its instant, whose disks have no volumes yet.
func (s *syncing) describe(e *v1.Export, taken time.Time) (*instant, error) {
	x := &instant{Taken: taken, Snapshot: e.Snapshot, Text: e.Text, UUID: e.Definition.UUID, NVRAM: e.NVRAM, Firewall: e.Firewall, Partial: true, Confirmed: s.confirmed}
	texts := append([]string{e.ID, e.Snapshot.Name, e.Snapshot.ID, x.UUID}, x.Firewall...)
	for _, nic := range e.Definition.NICs {
		x.MACs = append(x.MACs, nic.MAC)
	}
	x.NetworkNames = e.NetworkNames[:min(len(e.NetworkNames), bundle.MaxNICs)]
	for i, names := range x.NetworkNames {
		x.NetworkNames[i] = names[:min(len(names), 1+bundle.MaxFormerNames)]
		texts = append(texts, x.NetworkNames[i]...)
	}
	last := -1
	for _, k := range e.Disks {
		if k.Number <= last || k.Number >= bundle.MaxAllDisks || k.Size == 0 || k.Sector == 0 || k.Size%uint64(k.Sector) != 0 {
			return nil, errors.New("the source has sent an impossible list of disks")
		}
		x.Disks, texts, last = append(x.Disks, disk{Number: k.Number, Source: k.Source, Size: k.Size}), append(texts, k.Source), k.Number
	}
	if len(x.MACs) > bundle.MaxNICs || len(x.Firewall) > bundle.MaxFirewallGroups || slices.ContainsFunc(append(texts, x.MACs...), func(t string) bool { return len(t) > maxText }) {
		return nil, errors.New("the source has sent an impossible export")
	}
	if e.Identity.ID != "" {
		if backup.CheckIdentity(e.Identity) != nil || !bundle.IsName(e.Definition.Name) {
			return nil, errors.New("the source has sent an impossible identity")
		}
		x.Name, x.Identity = e.Definition.Name, e.Identity
	}
	if _, err := nvram.NewGeneration(x.NVRAM); err != nil {
		return nil, fmt.Errorf("the source's NVRAM: %w", err)
	}
	if old := s.complete; old != nil && old.UUID != "" && old.UUID != x.UUID && !slices.ContainsFunc(e.Disks, func(k v1.ExportDisk) bool { return k.Extent != 0 }) {
		return nil, errcode.Conflict.New("the source's VM has another UUID and no snapshot of this replica, so it is another VM", "remove the replica, and add it again")
	}
	return x, s.checkDiskBases(e)
}

// prepare gives each disk a volume with the content that the download begins from, and opens it.
func (s *syncing) prepare(ctx context.Context, e *v1.Export, x, resume *instant) (open []block.Disk, err error) {
	if resume != nil {
		if !e.Resumable || !slices.EqualFunc(x.Disks, resume.Disks, func(a, b disk) bool { return a.Number == b.Number && a.Size == b.Size }) {
			return nil, errCannotResume
		}
		x.Disks = slices.Clone(resume.Disks)
		if err := s.checkUnused(ctx, x.volumes()...); err != nil {
			return nil, err
		}
	}
	for i := range x.Disks {
		k, from := &x.Disks[i], &e.Disks[i]
		if resume == nil {
			err = s.place(x, k, from)
		} else {
			err = s.revert(k)
			if k.Incremental && from.Extent == 0 && k.Done < k.Size {
				k.Incremental = false
				s.noteFullCopy(k, from.NoChanges)
			}
		}
		var d block.Disk
		if err == nil {
			d, err = s.openVolume(k, from.Sector)
		}
		if err != nil {
			return open, fmt.Errorf("disk %d: %w", k.Number, err)
		}
		open = append(open, d)
	}
	return open, s.confirm() // so no other node has had the volumes since their reverts
}

// place chooses and prepares the volume for a disk of a new instant. It reuses the volume that has the disk's
// base, if there is one.
func (s *syncing) place(x *instant, k *disk, from *v1.ExportDisk) error {
	free := func(old disk) bool { return x.findDisk(func(o disk) bool { return o.Volume == old.Volume }) == nil }
	why := cmp.Or(from.NoChanges, "the source has no snapshot to compare with")
	old := s.complete.findDisk(func(o disk) bool { return from.Extent != 0 && from.Was != nil && o.Number == *from.Was && free(o) })
	k.Incremental = old != nil
	if old == nil {
		old = s.complete.findDisk(func(o disk) bool { return o.Source == k.Source && free(o) })
	}
	switch {
	case old == nil && s.complete != nil:
		s.note("disk %d, %s, is new, and is copied in full", k.Number, s.source.quote(k.Source))
	case old == nil:
	case !s.isIntact(old):
		s.noteFullCopy(k, "its volume or snapshot here was deleted")
	default:
		k.Volume = old.Volume
		if !k.Incremental {
			s.noteFullCopy(k, why)
		}
		if err := s.revert(old); err != nil {
			return err
		}
		return s.resize(k)
	}
	k.Incremental = false
	for n := 0; k.Volume == "" || s.has(k.Volume) || s.complete.findDisk(func(o disk) bool { return o.Volume == k.Volume }) != nil; n++ {
		k.Volume = fmt.Sprint(s.Pool, "/", s.diskPrefix(), n)
	}
	return s.home.Create(nameOf(k.Volume), k.Size)
}

func (s *syncing) resize(k *disk) error {
	p, name, err := s.env.Node.Pools.Volume(k.Volume)
	if err != nil {
		return err
	}
	return p.ResizeKeeping(name, k.Size)
}

func (s *syncing) openVolume(k *disk, sector uint32) (block.Disk, error) {
	p, name, err := s.env.Node.Pools.Volume(k.Volume)
	if err != nil {
		return nil, err
	}
	if p.Sector() != sector {
		return nil, fmt.Errorf("the guest uses sectors of %d bytes, and the volume %s has %d", sector, k.Volume, p.Sector())
	}
	d, err := p.Volume(name)
	if err == nil && d.Info().Size != k.Size {
		return nil, errors.Join(fmt.Errorf("the volume %s has %d bytes, not %d", k.Volume, d.Info().Size, k.Size), d.Close())
	}
	return d, err
}

func (s *syncing) note(format string, args ...any) {
	s.notes = append(s.notes, fmt.Sprintf(format, args...))
	s.env.Node.Log.Warnf("replica %s: %s", s.Name, s.notes[len(s.notes)-1])
}

func (s *syncing) noteFullCopy(k *disk, why string) {
	s.fullCopies++
	s.note("disk %d, %s, is copied in full: %s", k.Number, s.source.quote(k.Source), s.source.quote(why))
}

// fill downloads the disks, ends the export, and commits the instant: whole, or as far as it has got.
func (s *syncing) fill(ctx context.Context, e *v1.Export, x *instant, open []block.Disk) (err error) {
	save := func() error {
		for _, d := range open {
			if err := block.Sync(d); err != nil {
				return err
			}
		}
		if err := s.capture(x, true); err != nil {
			return err
		}
		if !x.Partial {
			s.makeSuccessor(x)
		}
		return s.commit(*x)
	}
	saved := x.done()
	for i := 0; i < len(x.Disks) && err == nil; {
		switch err = s.copyDisk(ctx, e, x, &x.Disks[i], open[i]); {
		case errors.Is(err, errSaveDue):
			err, saved = save(), x.done()
			if err == nil {
				err = s.tidy(true, s.complete, s.partial)
			}
		case err != nil:
			err = fmt.Errorf("disk %d: %w", x.Disks[i].Number, err)
		default:
			i++
		}
	}
	// A source that was cut off from its cluster may have read wrong data, and only says so at the end.
	closing := s.source.close(ctx, e)
	if r, ok := errors.AsType[*refusal](closing); ok && r.status != http.StatusNotFound && r.status != http.StatusBadGateway {
		s.partial = nil
		return cmp.Or(err, closing)
	}
	if err = cmp.Or(err, closing); err == nil {
		x.Partial, x.Confirmed = false, false
		return save()
	}
	if _, unknown := errors.AsType[*commitError](err); !unknown && e.Resumable && x.done() > saved {
		if failed := save(); failed != nil {
			return errors.Join(err, failed)
		}
	}
	return err
}

func (x *instant) volumes() (all []string) {
	for _, k := range x.Disks {
		all = append(all, k.Volume)
	}
	return all
}

// isFirstBase reports whether a snapshot is the one that a promotion has made.
func isFirstBase(r v1.SnapshotRef) bool { return strings.HasSuffix(r.Name, snapshot.FirstBase) }
