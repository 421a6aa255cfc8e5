package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/backup/target"
)

// encrypted is the Location of format 2.
type encrypted struct {
	*repository.Repository
	store target.Store
}

// openRepository takes over a store.
func openRepository(ctx context.Context, store target.Store, recoveryKey string, a backup.Access) (Location, error) {
	open := repository.Open
	if a == backup.Add {
		open = repository.OpenOrCreate
	}
	r, err := open(ctx, store, recoveryKey)
	if err != nil {
		store.Close()
		return nil, err
	}
	return encrypted{r, store}, nil
}

func (e encrypted) Close() { e.store.Close() }

func (e encrypted) List(ctx context.Context, names []string, withPartial bool) ([]*backup.Backup, []backup.Unreadable, error) {
	all, bad, err := e.ListLinked(ctx, names...)
	if err != nil || !withPartial {
		return all, bad, err
	}
	homes := slices.Clone(names)
	for i := 0; i < len(all) && len(names) > 0; i++ {
		homes = append(homes, all[i].Name)
	}
	partial, err := e.Partials(ctx, homes...)
	return append(all, partial...), bad, err
}

func (e encrypted) Reader(ctx context.Context, b *backup.Backup, d *backup.Disk) DiskReader {
	return e.Repository.Reader(ctx, b, d)
}

func (e encrypted) Verify(ctx context.Context, all []*backup.Backup, report func(*backup.Backup, error)) error {
	damage, err := e.Repository.Verify(ctx, all)
	for i := range damage {
		report(all[i], damage[i])
	}
	for i := 0; i < len(all) && err == nil; i++ {
		if i == 0 || all[i].Name != all[i-1].Name {
			_, err = e.Inspect(ctx, all[i].Name) // Inspect updates the marks
		}
	}
	return err
}

// Prune goes on with the next name after a failure.
func (e encrypted) Prune(ctx context.Context, among []*backup.Backup, o repository.PruneOptions) (total repository.Pruned, failed error) {
	names := NamesOf(o.Delete)
	if len(o.Delete) == 0 {
		chosen := map[string]bool{}
		for _, b := range among {
			names = append(names, b.Name)
			chosen[b.ID] = true
		}
		o.Only = func(b *backup.Backup) bool { return chosen[b.ID] }
		catalog, err := e.Catalog(ctx)
		if err != nil {
			return total, err
		}
		for _, s := range catalog {
			if s.Backups == 0 { // an interrupted prune may have left the packs of its last backup
				names = append(names, s.Name)
			}
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		own := o
		own.Delete = slices.DeleteFunc(slices.Clone(o.Delete), func(id string) bool { return nameOf(id) != name })
		result, err := e.Repository.Prune(ctx, name, own)
		total.Removed, total.Locked = append(total.Removed, result.Removed...), append(total.Locked, result.Locked...)
		total.Damaged, total.Freed = append(total.Damaged, result.Damaged...), total.Freed+result.Freed
		if ctx.Err() != nil {
			return total, ctx.Err()
		} else if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", name, err))
		}
	}
	return total, failed
}

// NamesOf returns the name in each ID of a backup. A name stands for itself.
func NamesOf(ids []string) (names []string) {
	for _, id := range ids {
		names = append(names, nameOf(id))
	}
	return names
}

func nameOf(id string) string {
	name, _, _ := strings.Cut(id, "/")
	return name
}
