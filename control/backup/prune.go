package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

// Prune removes the given complete or partial backups, and then all chunks that no remaining backup needs. It
// returns the bytes freed. It changes nothing unless it can read the indexes of all remaining backups. The folder
// must be open for Remove.
func (f *Folder) Prune(ctx context.Context, ids []string) (freed uint64, err error) {
	used, err := f.used(ctx, ids)
	if err != nil {
		return 0, err
	}
	for _, id := range ids {
		if err := f.files.Remove(fileOf(id)); err != nil {
			return 0, err
		}
	}
	if err := f.removeOrphanedNotes(); err != nil {
		return 0, err
	}
	// After a power cut no manifest may come back without its chunks, also none that an earlier command has removed.
	freed, err = f.sweep(ctx, backupsDir, func(name string) bool { return strings.HasSuffix(name, tempSuffix) })
	if err != nil {
		return freed, err
	}
	chunks, err := f.sweep(ctx, chunksDir, func(name string) bool {
		var s Sum
		return strings.HasSuffix(name, tempSuffix) || s.UnmarshalText([]byte(strings.TrimSuffix(name, damagedSuffix))) == nil && !used[s]
	})
	return freed + chunks, err
}

// used returns the chunks that all complete and partial backups need, leaving out the backups in except.
func (f *Folder) used(ctx context.Context, except []string) (map[Sum]bool, error) {
	all, bad, err := f.List()
	if err != nil {
		return nil, err
	}
	partial, err := f.Partials()
	if err != nil {
		return nil, err
	}
	all = append(all, partial...) // behind the complete ones, which must not find a page marked that was not read
	unreadable := func(id string, err error) error {
		return fmt.Errorf("nothing was removed, since it is not known what backup %s needs: %w; repair it, or remove it with --delete %[1]s", id, err)
	}
	for _, id := range except {
		if slices.ContainsFunc(all, func(b *Backup) bool { return b.ID == id && b.Kept }) {
			return nil, KeptError(id)
		}
		if !slices.ContainsFunc(all, func(b *Backup) bool { return b.ID == id }) && !slices.ContainsFunc(bad, func(u Unreadable) bool { return u.ID == id }) {
			return nil, errcode.WithRemedy(fmt.Errorf("%w: %q", ErrNotFound, id), remedy.GiveBackupID)
		}
	}
	for _, u := range bad {
		if !slices.Contains(except, u.ID) {
			return nil, unreadable(u.ID, u.Err)
		}
	}
	used := map[Sum]bool{}
	for _, b := range all {
		if slices.Contains(except, b.ID) {
			continue
		}
		for _, d := range b.Disks() {
			err := f.chunks.walk(d.Index, func(s Sum, _ int) (bool, error) {
				known := used[s]
				used[s] = true
				return !known, ctx.Err()
			})
			// A damaged partial backup is never resumed.
			if err != nil && (!b.IsPartial() || !errors.Is(err, ErrDamaged)) {
				return nil, unreadable(b.ID, err)
			}
		}
	}
	return used, nil
}

// sweep removes the unused files from each directory in top, and syncs those
// directories.
func (f *Folder) sweep(ctx context.Context, top string, unused func(name string) bool) (freed uint64, err error) {
	dirs, err := f.list(top)
	if err != nil {
		return 0, err
	}
	for _, dir := range dirs {
		dir = path.Join(top, dir)
		names, err := f.list(dir)
		if err != nil {
			return freed, err
		}
		for _, name := range slices.DeleteFunc(names, func(name string) bool { return !unused(name) }) {
			size, err := f.files.Size(path.Join(dir, name))
			if err == nil {
				err = cmp.Or(f.files.Remove(path.Join(dir, name)), ctx.Err())
			}
			if err != nil {
				return freed, err
			}
			freed += uint64(size)
		}
		if err := f.files.SyncDir(dir); err != nil {
			return freed, err
		}
	}
	return freed, nil
}
