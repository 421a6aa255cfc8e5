package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/control/backup"
	"ringo/control/backup/target"
)

// PruneOptions choose the backups that a prune removes. With neither Keep nor Delete it removes none, and
// only frees the space that no backup needs.
type PruneOptions struct {
	Keep backup.Retention
	Zone *time.Location // of Keep's periods; nil is UTC
	// Origin restricts Keep to the backups of one cluster or node, if it is not "".
	Origin string
	// AnyJob applies Keep to the backups of jobs too, and not only to the backups made by PCs.
	AnyJob bool
	// Only restricts Keep to some backups, if it is not nil. Several VMs may have backups under one name.
	Only func(*backup.Backup) bool
	// Delete has IDs, or NAME/partial.
	Delete []string
	// BreakHolds deletes the backups in Delete even if they are held. Their readers then fail.
	BreakHolds bool
	// DryRun changes nothing.
	DryRun bool
}

// Pruned is the result of a prune, also of one that has failed.
type Pruned struct {
	Removed []string // IDs
	Locked  []string // the IDs that would be removed but for their locks
	Held    []string // the IDs that would be removed but for their holds
	// Damaged lists the remaining backups that are damaged, as Inspect would. A damaged backup never causes a good
	// one to expire.
	Damaged []Damage
	// Inspected reports that the prune got far enough to fill in Damaged.
	Inspected bool
	Freed     uint64 // bytes
}

// Prune removes backups of one name, and then the packs that no remaining backup needs. It may run concurrently
// with backups and other prunes, and also works on a full target.
func (r *Repository) Prune(ctx context.Context, name string, o PruneOptions) (result Pruned, err error) {
	if _, err := r.checkLabel(ctx); err != nil {
		return result, err
	}
	err = r.each(ctx, []string{name}, func(n *namespace, d documents) error {
		if err := n.checkDeletable(ctx, d, o); err != nil {
			return err
		}
		if o.BreakHolds && !o.DryRun {
			if err := n.breakHolds(ctx, d, o.Delete); err != nil {
				return err
			}
		}
		var retained map[string]bool
		if !o.DryRun {
			if err = n.completeCommits(ctx, d); err == nil {
				retained, err = n.dropStale(ctx, d)
			}
			if err != nil {
				return err
			}
		}
		if err := n.expire(ctx, d, retained, o, &result); err != nil || o.DryRun {
			return err
		}
		result.Freed, err = n.sweep(ctx)
		return err
	})
	return result, err
}

func (n *namespace) checkDeletable(ctx context.Context, d documents, o PruneOptions) error {
	for _, id := range o.Delete {
		if len(n.documentsOf(d, id)) == 0 {
			return errcode.WithRemedy(fmt.Errorf("%w: %q", backup.ErrNotFound, id), remedy.GiveBackupID)
		} else if d.has(sibling(manifestOf(id), keptSuffix)) {
			return backup.KeptError(id)
		} else if h, held := d.lastHolds()[manifestOf(id)]; held && !o.BreakHolds {
			return n.explainHold(ctx, d, id, h)
		}
	}
	return nil
}

// completeCommits completes the commits that were interrupted, or are under way. It deletes a manifest only if its
// commit cannot have succeeded and never will, because a pack is missing.
func (n *namespace) completeCommits(ctx context.Context, d documents) error {
	for _, name := range d.with(manifestSuffix) {
		if d.has(markerOf(name)) {
			continue
		}
		b, err := n.manifest(ctx, d, name)
		if errors.Is(err, backup.ErrDamaged) { // sweep reports it
			continue
		}
		var needs *packList
		if err == nil {
			needs, err = n.checkPacks(ctx, b)
		}
		switch {
		case err == nil:
			if !b.LockedUntil.After(time.Now()) { // a server refuses a lock in the past
				b.LockedUntil = time.Time{}
			}
			if n.putMarker(ctx, name, needs, b.LockedUntil) == nil { // on failure the target is probably full; a later prune writes the marker
				d[markerOf(name)] = emptyMarker
			}
		case errors.Is(err, errMissing):
			err = n.dropDocument(ctx, name)
		case errors.Is(err, backup.ErrDamaged):
			err = nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// dropStale deletes stale checkpoints, stopping in each group at the first one that is still locked. It returns
// the tags of the runs that still have some. The manifests of those runs must remain too, or the runs would look
// interrupted.
func (n *namespace) dropStale(ctx context.Context, d documents) (retained map[string]bool, err error) {
	retained = map[string]bool{}
	_, stale := d.checkpoints()
	for _, group := range stale {
		for ; len(group) > 0; group = group[1:] {
			if err := n.store.Delete(ctx, n.backups+"/"+group[0]); errors.Is(err, target.ErrLocked) {
				break
			} else if err != nil {
				return nil, err
			}
		}
		for _, name := range group {
			retained[runTag(parseRun(name))] = true
		}
	}
	return retained, nil
}

// expire deletes the manifests of the backups that o selects, and updates the damage marks.
func (n *namespace) expire(ctx context.Context, d documents, retained map[string]bool, o PruneOptions, result *Pruned) error {
	all, bad, err := n.list(ctx, d)
	if err != nil {
		return err
	}
	damage, err := n.inspect(ctx, d, all, bad)
	if err != nil {
		return err
	}
	ids, err := choose(ctx, all, damage, o)
	if err == nil && len(ids) > 0 {
		d, err = n.documents(ctx) // list again: a user may have marked one as kept meanwhile, or a node may hold one
	}
	if err != nil {
		return err
	}
	locked, goes := map[string]bool{}, map[string]bool{}
	for _, b := range all {
		locked[b.ID] = b.LockedUntil.After(time.Now()) || retained[tagOf(manifestOf(b.ID))]
	}
	held := d.lastHolds()
	for _, id := range ids {
		if _, isHeld := held[manifestOf(id)]; isHeld {
			result.Held = append(result.Held, id)
			continue
		}
		if goes[id] = !d.has(sibling(manifestOf(id), keptSuffix)); goes[id] {
			if err := n.remove(ctx, d, id, locked[id], o.DryRun, result); err != nil {
				return err
			}
		}
	}
	if damage, err = n.withoutRemoved(ctx, damage); err != nil {
		return err
	}
	if !o.DryRun {
		n.markDamage(ctx, d, damage)
	}
	result.Damaged, result.Inspected = slices.DeleteFunc(damage, func(x Damage) bool { return goes[x.ID] }), true
	return nil
}

// covers reports whether Keep applies to a backup.
func (o *PruneOptions) covers(b *backup.Backup) bool {
	return (o.Origin == "" || b.Origin == o.Origin) && (o.AnyJob || b.Job == "") && (o.Only == nil || o.Only(b))
}

// choose returns the IDs of the backups that go.
func choose(ctx context.Context, all []*backup.Backup, damage []Damage, o PruneOptions) ([]string, error) {
	ids := slices.Clone(o.Delete)
	if o.Keep == (backup.Retention{}) {
		return ids, nil
	}
	all = slices.DeleteFunc(slices.Clone(all), func(b *backup.Backup) bool {
		return !o.covers(b) || slices.Contains(ids, b.ID)
	})
	failed := map[string]error{}
	for _, x := range damage {
		failed[x.ID] = x
	}
	expired, _, err := o.Keep.Choose(ctx, all, cmp.Or(o.Zone, time.UTC), func(b *backup.Backup) error { return failed[b.ID] },
		func(context.Context, *backup.Backup, *backup.Backup) error { return nil }) // read no data: downloads cost money, and verifications mark the damage that they find
	for _, b := range expired {
		ids = append(ids, b.ID)
	}
	return ids, err
}

// documentsOf returns the manifest with an ID, or all partial ones.
func (n *namespace) documentsOf(d documents, id string) []string {
	if id == n.name+"/"+partialID {
		live, _ := d.checkpoints()
		return live
	} else if name := manifestOf(id); d.has(name) && n.idOf(name) == id {
		return []string{name}
	}
	return nil
}

// remove deletes a backup's manifest, and records the outcome in result. sweep deletes the backup's other objects
// later.
func (n *namespace) remove(ctx context.Context, d documents, id string, locked, dryRun bool, result *Pruned) error {
	for _, name := range n.documentsOf(d, id) {
		if locked || dryRun {
			break
		}
		err := n.store.Delete(ctx, n.backups+"/"+name)
		if locked = errors.Is(err, target.ErrLocked); err != nil && !locked {
			return err
		}
	}
	if locked {
		result.Locked = append(result.Locked, id)
	} else {
		result.Removed = append(result.Removed, id)
	}
	return nil
}
