package repository

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/control/backup"
	"ringo/internal/oplock"
)

const (
	// parallelManifests is how many manifests a listing reads at once, if none has more than smallManifest bytes.
	parallelManifests = 8
	smallManifest     = 256 << 10
)

// list reads the committed manifests, and keeps only what describes and locates each backup. It skips backups that
// a prune has just removed.
func (n *namespace) list(ctx context.Context, d documents) (all []*backup.Backup, bad []backup.Unreadable, err error) {
	names, notes := d.committed(), d.latestNotes()
	read, failed := make([]*backup.Backup, len(names)), make([]error, len(names))
	var large oplock.Mutex
	var definitions sync.Map // most backups share theirs
	requests := newGroupOf(ctx, parallelManifests)
	for i := 0; i < len(names) && err == nil; i++ {
		err = requests.start(func(ctx context.Context) error {
			if d[names[i]] > smallManifest {
				large.Lock()
				defer large.Unlock()
			}
			b, err := n.manifest(ctx, d, names[i])
			switch {
			case errors.Is(err, backup.ErrDamaged):
				failed[i] = err
				return nil
			case err != nil:
				return err
			case b.VM == nil:
				b.Settings = &backup.Settings{Omitted: b.Settings.Omitted}
			default:
				text, _ := definitions.LoadOrStore(b.VM.Definition, b.VM.Definition)
				b.VM.Definition, b.VM.NVRAM = text.(string), nil
			}
			read[i], b.Kept = b, d.has(sibling(names[i], keptSuffix))
			if err := n.readNotes(ctx, d, notes[names[i]], b); err != nil {
				return err
			}
			b.Damage, err = n.markedDamage(ctx, d, names[i])
			return err
		})
	}
	if err = requests.wait(err); err != nil {
		return nil, nil, err
	}
	for i, b := range read {
		if b != nil {
			all = append(all, b)
		} else if !errors.Is(failed[i], errMissing) {
			bad = append(bad, backup.Unreadable{ID: n.idOf(names[i]), Err: failed[i], Kept: d.has(sibling(names[i], keptSuffix))})
		}
	}
	for _, name := range d.lost() {
		err := fmt.Errorf("%w; the backup was kept", missing(n.backups+"/"+name))
		err = errcode.WithRemedy(err, remedy.ReleaseBackup.For(n.idOf(name)))
		bad = append(bad, backup.Unreadable{ID: n.idOf(name), Err: err, Kept: true})
	}
	backup.Sort(all)
	return all, bad, nil
}
