package replica

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/node/snapshot"
	"ringo/storage/pool"
)

// Reverse makes a stopped VM a replica of the VM that another installation has promoted from it. Its volumes
// become the replica's, and what it has written since the promoted instant stays in snapshots. Repeating it
// completes one that was interrupted.
func (m *Manager) Reverse(ctx context.Context, name string, r v1.ReverseReplica) (done v1.Applied, err error) {
	end, err := m.begin(ctx, name, interrupting)
	if err != nil {
		return done, err
	}
	defer end()
	own, err := m.stoppedVM(name)
	if err = cmp.Or(err, m.env.Node.VMs.CheckDeletable(name, "replace it by a replica")); err != nil {
		return done, err
	}
	if i := slices.IndexFunc(own.Disks, func(k bundle.Disk) bool { return k.Volume != "" && !k.ReadOnly }); i >= 0 && r.Settings.Pool == "" {
		r.Settings.Pool, _, _ = strings.Cut(own.Disks[i].Volume, "/")
	}
	d, err := m.newDefinition(name, r.Settings)
	if err != nil {
		return done, err
	}
	d.Reversed = true
	if notes, resumed, err := m.resumeReversal(ctx, name, own); resumed || err != nil {
		return v1.Applied{Warnings: notes}, err
	}
	seed, err := m.findCommon(ctx, d, own)
	if err == nil && seed == nil && !r.Force {
		err = errcode.Conflict.Suggest("the source's VM "+d.VM+" was not promoted from this one, or their common snapshot is gone",
			remedy.ForceReversal)
	}
	if err != nil {
		return done, err
	}
	if old, _ := m.find(name); old != nil {
		if !old.Reversed {
			return done, errcode.Conflict.New("there is a replica "+name+" already", "remove it first")
		}
		if err := m.checkNoTest(name); err != nil {
			return done, err
		}
		if _, err := m.discard(old); err != nil { // it leaves the volumes that the VM has
			return done, err
		}
	}
	if seed != nil {
		d.Shared = d.Shared && !slices.ContainsFunc(seed.volumes(), func(volume string) bool { return !m.isShared(volume) })
	}
	if done, err = m.add(ctx, d); err != nil {
		return done, err
	}
	notes, err := m.demote(ctx, d, seed)
	if err != nil {
		return done, errcode.Conflict.Suggest("the reversal is not complete: "+fault.Summary(err), remedy.ReverseOrDeleteReplica.For(name))
	}
	for _, volume := range own.Volumes() {
		if seed.findDisk(func(k disk) bool { return k.Volume == volume }) == nil {
			notes = append(notes, "the volume "+volume+" stays as it is, and is no part of the replica")
		}
	}
	done.Warnings = append(done.Warnings, notes...)
	return done, nil
}

// resumeReversal completes a reversal that has got as far as its manifest. It needs no
// answer of the source.
func (m *Manager) resumeReversal(ctx context.Context, name string, own *bundle.VM) (notes []string, resumed bool, err error) {
	d, _ := m.find(name)
	if d == nil || !d.Reversed {
		return nil, false, nil
	}
	h, err := m.lockAndLoad(d)
	if absent(err) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, err
	}
	defer h.unlock()
	switch x := h.complete; {
	case x == nil:
		return nil, false, nil
	case !isFirstBase(x.Snapshot) || x.Promoting != "" || x.findDisk(func(k disk) bool { return !slices.Contains(own.Volumes(), k.Volume) }) != nil:
		return nil, false, errcode.Conflict.New("there is a replica "+name+" already", "remove it first")
	}
	defer m.env.Events.Changed("volumes")
	notes, err = h.replaceVM(ctx, h.complete)
	return notes, true, err
}

// stoppedVM returns the definition of a VM of this node, or of an HA VM, that is off.
func (m *Manager) stoppedVM(name string) (*bundle.VM, error) {
	if m.env.IsRunning(name) {
		return nil, errcode.Conflict.New("the VM "+name+" is on", "shut it down first")
	}
	v, end, err := m.env.Node.VMs.Visit(name)
	if err != nil {
		return nil, err
	}
	return v.Latest(), end()
}

// findCommon looks for the snapshot of a VM from which the source's was promoted, and gives the replica its key.
// The disks of the result name that snapshot's parts. It is nil if there is none.
func (m *Manager) findCommon(ctx context.Context, d *definition, own *bundle.VM) (*instant, error) {
	if _, _, err := m.reach(ctx, d); err != nil {
		return nil, err
	}
	bases, err := m.env.Node.Exports.Bases(d.Name)
	if err != nil {
		return nil, err
	}
	for _, b := range slices.Backward(bases) {
		if b.About == nil || snapshot.IsCheckpoint(b.Name) {
			continue
		}
		asking := *d
		asking.Key = reverseKey(b.SnapshotRef)
		_, state, err := m.reach(ctx, &asking)
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(state.Snapshots, isFirstBase); i >= 0 {
			d.Key = asking.Key
			return m.seedOf(b, state.Snapshots[i], own), nil
		}
	}
	return nil, nil
}

// seedOf makes an instant from a local snapshot whose content equals the source's snapshot equal.
func (m *Manager) seedOf(b snapshot.Base, equal v1.SnapshotRef, own *bundle.VM) *instant {
	x := &instant{Number: firstPoint, Taken: b.About.Made, Snapshot: equal, Text: b.About.Definition, NVRAM: b.About.NVRAM}
	for number, volume := range snapshot.DiskVolumes(b.About) {
		k := disk{Number: number, Volume: volume, Snapshot: b.About.Volumes[volume]}
		if p, name, err := m.env.Node.Pools.Volume(k.Snapshot); err == nil && slices.Contains(own.Volumes(), volume) {
			if i := slices.IndexFunc(p.Volumes(), func(v pool.Info) bool { return v.Name == name }); i >= 0 {
				k.Size = p.Volumes()[i].Size
			}
		}
		k.Done = k.Size
		if k.Size == 0 {
			x.BaseOnly = true
		} else {
			x.Disks = append(x.Disks, k)
		}
	}
	return x
}

// demote gives a new replica the volumes of its VM, and then deletes that. Until then no sync touches them.
func (m *Manager) demote(ctx context.Context, d *definition, seed *instant) (notes []string, err error) {
	defer m.env.Events.Changed("volumes")
	h, err := m.lockAndLoad(d)
	if err != nil {
		return nil, err
	}
	defer h.unlock()
	if seed == nil {
		return nil, m.env.DeleteVM(ctx, d.Name)
	}
	if err := h.capture(seed, false); err != nil {
		return nil, err
	}
	if err := h.commit(*seed); err != nil {
		return nil, err
	}
	return h.replaceVM(ctx, seed)
}

// replaceVM deletes the VM whose volumes an instant has.
func (h *lockedReplica) replaceVM(ctx context.Context, seed *instant) (notes []string, err error) {
	if notes, err = h.keepDiverged(seed); err == nil {
		notes = append(notes, h.noteSnapshots()...)
		err = h.env.DeleteVM(ctx, h.Name)
	}
	if err == nil && !seed.BaseOnly {
		status := storedStatus{Taken: seed.Taken, Size: seed.size()}
		status.setPoints(seed)
		h.setStatus(h.definition, status)
	}
	return notes, err
}

// noteSnapshots names the snapshots that outlive the VM. They take more space with each sync.
func (h *lockedReplica) noteSnapshots() []string {
	all, _ := h.env.Node.Snapshots.List(h.Name) // the note is only advice
	var names []string
	for _, s := range all {
		if !strings.HasPrefix(s.Name, v1.BackupSnapshot) {
			names = append(names, s.Name)
		}
	}
	if names == nil {
		return nil
	}
	return []string{fmt.Sprintf("the snapshots of the VM (%s) stay in the pool; after a promotion here, ringoctl snapshot adopt gives back those that the VM lacks", strings.Join(names, ", "))}
}

// keepDiverged makes a snapshot of each volume that was written after the promoted instant.
func (h *lockedReplica) keepDiverged(seed *instant) (notes []string, err error) {
	for _, k := range seed.Disks {
		p, name, err := h.env.Node.Pools.Volume(k.Volume)
		if err != nil {
			return notes, err
		}
		suffix := divergedMark + time.Now().UTC().Format("20060102") + "-" + random(4)
		kept := name + suffix
		if !h.hasSlabs(k.Volume) && pool.CheckName(kept) != nil {
			kept = fmt.Sprintf("%.30s-%d%s", name, k.Number, suffix)
		}
		c, err := p.Capture(pool.Pair{Volume: name, Snapshot: kept})
		if err == nil {
			err = c.Commit()
		}
		if full := strings.TrimSuffix(k.Volume, name) + kept; err == nil && h.differ(k.Snapshot, full) {
			notes = append(notes, fmt.Sprintf("disk %d was written after the promoted instant; the snapshot %s keeps that until you delete it", k.Number, full))
		} else if err == nil {
			err = p.Delete(kept)
		}
		if err != nil {
			return notes, err
		}
	}
	return notes, nil
}
