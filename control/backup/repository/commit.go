package repository

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/control/backup"
	"ringo/control/backup/target"
)

// Commit writes the manifest, checks that no prune has taken or will take its packs, and then marks it as
// committed. A prune does the reverse: it publishes what it will delete, and then looks for new manifests.
// So at least one of them sees the other.
func (s *session) Commit(b *backup.Backup) error {
	if b.Name != s.name || slices.ContainsFunc(b.Disks(), func(d backup.Disk) bool { return d.Done != d.Size }) {
		return fmt.Errorf("the backup of %s is not complete", b.Name)
	}
	run := runID(random(len(runID{})))
	b.LockedUntil = lockEnd(s.store)
	if s.packer != nil {
		run, b.LockedUntil = s.packer.next.run, s.packer.lock
		s.packer.buffer, s.packer.spare, s.usable = nil, nil, nil
	}
	text, err := b.Encode()
	if err == nil {
		_, err = s.checkLabel(s.ctx)
	}
	if err == nil && !b.LockedUntil.IsZero() {
		err = s.extendLocks(b)
	}
	name := fmt.Sprintf("%s-%s%s", b.Made.UTC().Format(timeFormat), runTag(run), manifestSuffix)
	if err == nil {
		err = s.putDocument(s.ctx, name, text, b.LockedUntil)
	}
	if err == nil {
		err = s.confirm(s.ctx, name, b)
	}
	if err != nil {
		b.LockedUntil = (time.Time{})
		if s.packer != nil {
			_ = s.Save() // else the next backup goes on from the last checkpoint
		}
		return err
	}
	b.ID, s.partial = s.idOf(name), nil
	_ = s.DropPartial() // else the next backup does
	return nil
}

// confirm marks a stored manifest as committed, if its packs will stay. Any client may do so.
func (n *namespace) confirm(ctx context.Context, manifest string, b *backup.Backup) error {
	needs, err := n.checkPacks(ctx, b)
	if err != nil {
		return err
	}
	return n.putMarker(ctx, manifest, needs, b.LockedUntil)
}

// checkPacks checks that every pack that a backup needs is usable, and returns the list of these packs.
func (n *namespace) checkPacks(ctx context.Context, b *backup.Backup) (*packList, error) {
	needs := new(packList)
	if b.VM == nil {
		return needs, nil
	}
	v, err := n.survey(ctx)
	if err != nil {
		return nil, err
	}
	return needs, n.walk(ctx, b, nil, func(u packUse) error {
		needs.add(u)
		return n.require(v, u, unusable)
	})
}

// lockEnd returns when the object locks of a backup that starts now should expire, or the zero time if the store
// does not lock.
//
// The time is rounded up, so that the locks of shared packs are extended only once in several days. The step is
// half the lock duration, capped at four days, but at least an eighth of the duration.
func lockEnd(store target.Store) time.Time {
	lock := store.Lock()
	if lock == 0 {
		return time.Time{}
	}
	step := max(lock/8, min(lock/2, 4*24*time.Hour), time.Second).Truncate(time.Second)
	return time.Now().UTC().Add(lock + step).Truncate(step)
}

// extendLocks makes the label and the packs of earlier runs last as long as a backup that needs them.
func (s *session) extendLocks(b *backup.Backup) error {
	requests := newGroup(s.ctx)
	extend := func(object string) error {
		return requests.start(func(ctx context.Context) error {
			err := s.store.Extend(ctx, object, b.LockedUntil)
			if errors.Is(err, target.ErrNotFound) {
				return missing(object)
			}
			return err
		})
	}
	err := extend(labelObject)
	if err == nil && s.inherited.Before(b.LockedUntil) {
		err = s.walk(s.ctx, b, nil, func(u packUse) error {
			if u.pack.run == s.packer.next.run {
				return nil
			}
			return extend(s.object(u.pack))
		})
	}
	return requests.wait(err)
}
