package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
)

// Retention says which backups of each VM stay: the newest ones, and the newest one of each of the last
// days, weeks, months and years that have any. A backup may count for several of these.
type Retention struct{ Last, Daily, Weekly, Monthly, Yearly int }

// Expired returns those of some backups, in the order of List, that do not stay. VMs of one name count
// separately if they have another origin or UUID.
func (r Retention) Expired(all []*Backup, zone *time.Location) (expired []*Backup) {
	rules := []struct {
		count  int
		period func(*Backup, time.Time) string
	}{
		{r.Last, func(b *Backup, _ time.Time) string { return b.ID }},
		{r.Daily, func(_ *Backup, t time.Time) string { return t.Format(time.DateOnly) }},
		{r.Weekly, func(_ *Backup, t time.Time) string { return fmt.Sprint(t.ISOWeek()) }},
		{r.Monthly, func(_ *Backup, t time.Time) string { return t.Format("2006-01") }},
		{r.Yearly, func(_ *Backup, t time.Time) string { return t.Format("2006") }},
	}
	type series struct {
		name, origin, uuid string
		rule               int
	}
	periods := map[series][]string{}
	for _, b := range slices.Backward(all) {
		stays, s := false, series{name: b.Name, origin: b.Origin}
		if b.VM != nil {
			s.uuid = b.VM.UUID
		}
		for i, rule := range rules {
			s.rule = i
			if p := rule.period(b, b.Made.In(zone)); len(periods[s]) < rule.count && !slices.Contains(periods[s], p) {
				periods[s], stays = append(periods[s], p), true
			}
		}
		if !stays {
			expired = append(expired, b)
		}
	}
	slices.Reverse(expired)
	return expired
}

// Prune removes some backups, and then all chunks that no other one needs. It returns the bytes of
// these. It changes nothing unless it can read the indexes of all that stay. The folder is open for Remove.
func (f *Folder) Prune(ctx context.Context, ids []string) (freed uint64, err error) {
	used, err := f.used(ctx, ids)
	if err != nil {
		return 0, err
	}
	for _, id := range ids {
		if err := f.files.Remove(path.Join(backupsDir, id) + manifestSuffix); err != nil {
			return 0, err
		}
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

// used finds the chunks of all backups but some, partial ones included.
func (f *Folder) used(ctx context.Context, except []string) (map[Sum]bool, error) {
	all, bad, err := f.List()
	if err != nil {
		return nil, err
	}
	unreadable := func(id string, err error) error {
		return fmt.Errorf("nothing was removed, since it is not known what backup %s needs: %w; repair it, or remove it with --delete %[1]s", id, err)
	}
	for _, id := range except {
		if !slices.ContainsFunc(all, func(b *Backup) bool { return b.ID == id }) && !slices.ContainsFunc(bad, func(u Unreadable) bool { return u.ID == id }) {
			return nil, fmt.Errorf("%w: %q; give its ID, as ringoctl backup list shows it", ErrNotFound, id)
		}
	}
	for _, u := range bad {
		if !slices.Contains(except, u.ID) {
			return nil, unreadable(u.ID, u.Err)
		}
	}
	names, err := f.list(backupsDir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		b, err := f.Partial(name)
		if err != nil {
			return nil, err
		}
		if b != nil { // behind the complete ones, which must not find a page marked that was not read
			all = append(all, b)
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
			if err != nil && (path.Base(b.ID) != partialFile || !errors.Is(err, ErrDamaged)) {
				return nil, unreadable(b.ID, err)
			}
		}
	}
	return used, nil
}

// sweep removes some files from the directories in top, and makes these stable.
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
