package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/node/storage"
	"ringo/storage/block"
	"ringo/storage/pool"
)

// The volumes of a replica have its ID in their names:
//
//	replica-ID               its lock
//	replica-ID@N-RANDOM      manifests; the highest N is the newest
//	NAME-ID-N                disks; after a reversal, the former VM's disks keep their names
//	DISK@replica+ID.*        their snapshots
//	DISK@point-TIME-ID-N     what a promotion leaves of recovery point N
//	NAME-ID-test-N           the disks of its failover test

const (
	lockSize = 4096
	// divergedMark is in the names of the snapshots with what a VM has written after it was promoted elsewhere.
	divergedMark = "@diverged-"
)

func (d *definition) lockName() string     { return "replica-" + d.ID }
func (d *definition) diskPrefix() string   { return fmt.Sprintf("%.24s-%s-", d.Name, d.ID) }
func (d *definition) snapshotMark() string { return "@replica+" + d.ID + "." }

func (d *definition) isDisk(name string) bool {
	rest, ok := strings.CutPrefix(name, d.diskPrefix())
	_, err := strconv.Atoi(rest)
	return ok && err == nil
}

// sequence returns the N of a manifest, or 0 for any other volume.
func (d *definition) sequence(name string) int {
	rest, ok := strings.CutPrefix(name, d.lockName()+"@")
	if !ok {
		return 0
	}
	rest, _, _ = strings.Cut(rest, "-")
	n, _ := strconv.Atoi(rest)
	return n
}

func (m *Manager) store(name string) (storage.Store, error) {
	p, _, err := m.env.Node.Pools.Volume(name + "/any")
	return p, err
}

// lockedReplica is a replica that this node has locked. The lock is a volume that it has open, so in a cluster pool
// another node gets it only when this one has been fenced.
type lockedReplica struct {
	*Manager
	*definition
	home storage.Store // has the lock and the manifests
	lock block.Disk

	complete *instant // the newest one; nil before the first sync
	partial  *instant // a newer one, or nil
}

// lockAndLoad locks a replica, and reads its manifests. The caller has its slot, and calls unlock.
func (m *Manager) lockAndLoad(d *definition) (*lockedReplica, error) { return m.lockAndLoadAt(d, 0) }

// acquire locks a replica, without loading its manifests.
func (m *Manager) acquire(d *definition) (*lockedReplica, error) {
	home, err := m.store(d.Pool)
	if err != nil {
		return nil, err
	}
	h := &lockedReplica{Manager: m, definition: d, home: home}
	if h.lock, err = home.Volume(d.lockName()); absent(err) {
		return nil, errcode.WithRemedy(fmt.Errorf("the replica was created, promoted or deleted only in part: %w", err), remedy.DeletePartialReplica)
	} else if err != nil {
		return nil, err
	}
	if err := h.confirm(); err != nil {
		h.unlock()
		return nil, err
	}
	return h, nil
}

func (h *lockedReplica) unlock() {
	if h.lock != nil {
		_ = h.lock.Close() // it has no content
		h.lock = nil
	}
}

// confirm fails if the lock was lost. It precedes each step that would harm another holder.
func (h *lockedReplica) confirm() error {
	if h.lock == nil {
		return nil
	}
	if err := block.Do(h.lock, &block.Request{Op: block.Write, Length: lockSize, Pieces: [][]byte{make([]byte, lockSize)}, FUA: true}); err != nil {
		return fmt.Errorf("the replica's lock: %w", err)
	}
	return nil
}

// manifests returns the names of the replica's manifests, newest first.
func (h *lockedReplica) manifests() (names []string) {
	for _, v := range h.home.Volumes() {
		if h.sequence(v.Name) > 0 && v.Snapshot {
			names = append(names, v.Name)
		}
	}
	slices.SortFunc(names, func(a, b string) int { return h.sequence(b) - h.sequence(a) })
	return names
}

func (h *lockedReplica) read(name string) (*instant, error) {
	d, err := h.home.Volume(name)
	if err != nil {
		return nil, err
	}
	x, err := readManifest(d)
	if err = errors.Join(err, d.Close()); err != nil {
		return nil, fmt.Errorf("manifest %s/%s: %w", h.Pool, name, err)
	}
	x.manifest = name
	return x, nil
}

// load reads the newest complete and partial manifests. If it returns errDamaged, h.complete is the newest
// complete manifest that could be read.
func (h *lockedReplica) load() (damaged error) {
	for _, name := range h.manifests() {
		switch x, err := h.read(name); {
		case errors.Is(err, errDamaged):
			damaged = cmp.Or(damaged, err)
		case err != nil:
			return err
		case x.Partial:
			h.partial = cmp.Or(h.partial, x)
		default:
			h.complete = x
			return damaged
		}
	}
	return damaged
}

// has reports whether a volume or snapshot exists.
func (m *Manager) has(full string) bool {
	p, name, err := m.env.Node.Pools.Volume(full)
	return err == nil && slices.ContainsFunc(p.WithPrefix(name), func(v pool.Info) bool { return v.Name == name })
}

func (m *Manager) isIntact(k *disk) bool { return m.has(k.Volume) && m.has(k.Snapshot) }

// capture gives each disk of an instant a new snapshot: of its volume, or of the snapshot that it names.
func (h *lockedReplica) capture(x *instant, ofVolumes bool) error {
	for i := range x.Disks {
		k := &x.Disks[i]
		p, volume, err := h.env.Node.Pools.Volume(k.Volume)
		if err != nil {
			return err
		}
		pair := pool.Pair{Volume: volume, Snapshot: volume + h.snapshotMark() + random(4)}
		for len(p.WithPrefix(pair.Snapshot)) > 0 { // a site's many syncs do draw a name twice
			pair.Snapshot = volume + h.snapshotMark() + random(4)
		}
		if !ofVolumes {
			pair.Volume = nameOf(k.Snapshot)
		}
		if !h.hasSlabs(k.Volume) && pool.CheckName(pair.Snapshot) != nil {
			pair.Snapshot = h.lockName() + h.snapshotMark() + random(8)
		}
		c, err := p.Capture(pair)
		if err == nil {
			err = c.Commit()
		}
		if err != nil {
			return err
		}
		k.Snapshot = strings.TrimSuffix(k.Volume, volume) + pair.Snapshot
	}
	return nil
}

// nameOf is the NAME of POOL/NAME.
func nameOf(full string) string {
	_, name, _ := strings.Cut(full, "/")
	return name
}

// commit writes the manifest of an instant whose snapshots exist.
func (h *lockedReplica) commit(x instant) error {
	last := 0
	if all := h.manifests(); len(all) > 0 {
		last = h.sequence(all[0])
	}
	x.Disks, x.manifest = slices.Clone(x.Disks), fmt.Sprintf("%s@%d-%s", h.lockName(), last+1, random(4))
	text := x.encode()
	err := h.home.Keep(x.manifest, uint64(len(text)), func(d block.Disk) error {
		return cmp.Or(block.WriteAt(d, text, 0), block.Sync(d), h.confirm())
	})
	if err != nil {
		// It may have been made all the same, so nothing must be tidied by what this holder knows.
		return &commitError{err}
	}
	h.partial = &x
	if !x.Partial {
		h.complete, h.partial = &x, nil
	}
	return nil
}

type commitError struct{ error }

func (e *commitError) Unwrap() error { return e.error }

// checkUnused refuses to change a volume that a VM has, as far as the nodes answer.
func (m *Manager) checkUnused(ctx context.Context, volumes ...string) error {
	users, _ := m.env.Node.VMs.OtherUsers(ctx, "", volumes)
	for _, volume := range volumes {
		if len(users[volume]) > 0 {
			return errcode.Conflict.New(fmt.Sprintf("the VM %s has the replica's volume %s", users[volume][0], volume), "")
		}
	}
	return nil
}

// revert gives the volume of a disk the content of its snapshot. The caller has checked that no VM has it.
func (h *lockedReplica) revert(k *disk) error {
	p, name, err := h.env.Node.Pools.Volume(k.Volume)
	if err = cmp.Or(err, h.confirm()); err != nil {
		return err
	}
	return p.Revert(pool.Pair{Volume: name, Snapshot: nameOf(k.Snapshot)})
}

// neededBy returns the set of volumes, snapshots and manifests that the given instants and their other points
// need. Instants may be nil.
func neededBy(home string, instants ...*instant) map[string]bool {
	needed := map[string]bool{}
	for _, x := range instants {
		if x == nil {
			continue
		}
		for _, p := range append([]point{{Manifest: x.manifest, Disks: x.Disks}}, x.Others...) {
			needed[home+"/"+p.Manifest] = true
			for _, k := range p.Disks {
				needed[k.Volume], needed[k.Snapshot] = true, true
			}
		}
	}
	return needed
}

// tidy deletes the replica's snapshots and manifests that the instants in keep, and their other points, do not
// need. With disks, it also moves unneeded disk volumes to the trash. Instants may be nil.
func (h *lockedReplica) tidy(disks bool, keep ...*instant) error {
	needed := neededBy(h.Pool, keep...)
	var snapshots, volumes, manifests []string
	for _, p := range h.env.Node.Pools.Stores() {
		for _, v := range p.Volumes() {
			full := p.Name + "/" + v.Name
			if strings.Contains(v.Name, h.snapshotMark()) {
				snapshots = append(snapshots, full)
			} else if disks && p.Name == h.Pool && h.isDisk(v.Name) {
				volumes = append(volumes, full)
			}
		}
	}
	for _, name := range slices.Backward(h.manifests()) {
		manifests = append(manifests, h.Pool+"/"+name)
		if !disks || needed[h.Pool+"/"+name] {
			continue
		}
		if x, err := h.read(name); err == nil { // for the volumes of a former VM
			for _, k := range x.Disks {
				volumes = append(volumes, k.Volume)
			}
		}
	}
	for _, full := range slices.Concat(snapshots, volumes, manifests) {
		isDisk := slices.Contains(volumes, full)
		if needed[full] || isDisk && h.checkUnused(context.Background(), full) != nil {
			continue
		}
		if isDisk && h.hasKeptSnapshot(full) {
			h.env.Node.Log.Warnf("replica %s: the volume %s is no part of it any more, and stays for its snapshots", h.Name, full)
			continue
		}
		p, name, err := h.env.Node.Pools.Volume(full)
		if err = cmp.Or(err, h.confirm()); err == nil && isDisk {
			err = p.MoveToTrash(name)
		} else if err == nil {
			err = p.Delete(name)
		}
		if err != nil && !absent(err) {
			return err
		}
	}
	return nil
}

// hasKeptSnapshot reports whether trashing a volume would also trash a snapshot that a reversal or a promotion has
// preserved. That happens in pools that store snapshots within their volumes.
func (m *Manager) hasKeptSnapshot(full string) bool {
	p, name, err := m.env.Node.Pools.Volume(full)
	return err == nil && m.hasSlabs(full) && slices.ContainsFunc(p.Volumes(), func(v pool.Info) bool {
		return strings.HasPrefix(v.Name, name+divergedMark) || strings.HasPrefix(v.Name, name+pointMark)
	})
}

// dissolve deletes the lock, after which no sync begins, and then the snapshots and manifests.
func (h *lockedReplica) dissolve() error {
	h.unlock()
	if err := h.home.Delete(h.lockName()); err != nil && !absent(err) {
		return err
	}
	return h.tidy(false)
}

// discard deletes all of a replica, but the volumes of one whose promotion has begun.
func (m *Manager) discard(d *definition) (promoted bool, err error) {
	defer m.env.Events.Changed("volumes")
	h := &lockedReplica{Manager: m, definition: d}
	if h.home, err = m.store(d.Pool); err != nil {
		return false, err
	}
	if h.lock, err = h.home.Volume(d.lockName()); absent(err) {
		h.lock = nil
		return m.hasVM(d.Name), h.dissolve()
	} else if err != nil {
		return false, err
	}
	defer h.unlock()
	if err := h.load(); err != nil && !errors.Is(err, errDamaged) {
		return false, err
	}
	if promoted = h.complete != nil && h.complete.Promoting != ""; !promoted {
		if err := h.tidy(true); err != nil {
			return false, err
		}
	}
	return promoted, h.dissolve()
}
