package repository

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/control/backup"
	"ringo/control/backup/target"
)

// parallelRequests is how many requests a reader, a prune or the extension of locks has in flight.
const parallelRequests = 4

// Commit writes the manifest, checks that no prune has taken or will take its packs, and then marks it as
// committed. A prune does the reverse: it publishes what it will delete, and then looks for new manifests.
// So at least one of them sees the other.
func (s *session) Commit(b *backup.Backup) error {
	if b.Name != s.name || slices.ContainsFunc(b.Disks(), func(d backup.Disk) bool { return d.Done != d.Size }) {
		return fmt.Errorf("the backup of %s is not complete", b.Name)
	}
	b.LockedUntil = lockEnd(s.store)
	if s.packer != nil {
		b.LockedUntil = s.packer.lock
		s.packer.buffer, s.packer.spare, s.usable = nil, nil, nil
	}
	text, err := b.Encode()
	if err == nil {
		err = s.checkLabel(s.ctx)
	}
	if err == nil && !b.LockedUntil.IsZero() {
		err = s.extendLocks(b)
	}
	name := fmt.Sprintf("%s-%x%s", b.Made.UTC().Format(timeFormat), random(4), manifestSuffix)
	if err == nil {
		err = s.putDocument(s.ctx, name, text, b.LockedUntil)
	}
	if err == nil {
		err = s.confirm(s.ctx, name, b)
	}
	if err != nil {
		if b.LockedUntil = (time.Time{}); s.packer != nil {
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
	if b.VM != nil {
		v, err := n.survey(ctx)
		if err == nil {
			err = n.check(ctx, v, b, unusable, nil)
		}
		if err != nil {
			return err
		}
	}
	return n.store.Put(ctx, n.backups+"/"+markerOf(manifest), []byte{'\n'}, target.PutOptions{LockUntil: b.LockedUntil})
}

// lockEnd returns when the locks of a backup that begins now end, or zero. It is rounded up to an eighth of
// the duration, so that most backups find their base's packs locked for long enough.
func lockEnd(store target.Store) time.Time {
	lock := store.Lock()
	if lock == 0 {
		return time.Time{}
	}
	step := max(lock/8, time.Second).Truncate(time.Second)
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

// group runs a limited number of functions at once. The first error cancels the others.
type group struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	slots   chan struct{}
	running sync.WaitGroup
}

func newGroup(ctx context.Context) *group { return newGroupOf(ctx, parallelRequests) }

func newGroupOf(ctx context.Context, width int) *group {
	g := &group{slots: make(chan struct{}, width)}
	g.ctx, g.cancel = context.WithCancelCause(ctx)
	return g
}

// start fails once the group has.
func (g *group) start(f func(context.Context) error) error {
	g.slots <- struct{}{}
	if g.ctx.Err() != nil {
		<-g.slots
		return context.Cause(g.ctx)
	}
	g.running.Go(func() {
		defer func() { <-g.slots }()
		if err := f(g.ctx); err != nil {
			g.cancel(err)
		}
	})
	return nil
}

// wait ends the group, and returns its first error, or else the caller's.
func (g *group) wait(own error) error {
	g.running.Wait()
	defer g.cancel(nil)
	if g.ctx.Err() != nil {
		return context.Cause(g.ctx)
	}
	return own
}
