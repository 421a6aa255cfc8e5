package transfer

import (
	"context"
	"slices"

	"ringo/control/backup"
	"ringo/control/backup/repository"
)

// folder is the Location of format 1.
type folder struct{ *backup.Folder }

// List reads all names, since a user may have renamed a VM's directory.
func (f folder) List(_ context.Context, _ []string, withPartial bool) ([]*backup.Backup, []backup.Unreadable, error) {
	all, bad, err := f.Folder.List()
	if err != nil || !withPartial {
		return all, bad, err
	}
	partial, err := f.Partials()
	return append(all, partial...), bad, err
}

func (f folder) Find(_ context.Context, id string) (*backup.Backup, error) { return f.Folder.Find(id) }

func (f folder) Keep(_ context.Context, id string, kept bool) error { return f.Folder.Keep(id, kept) }

func (f folder) SetNotes(_ context.Context, id, text string) error {
	return f.Folder.SetNotes(id, text)
}

func (f folder) Reader(_ context.Context, _ *backup.Backup, d *backup.Disk) DiskReader {
	return f.Folder.Reader(d)
}

func (f folder) Verify(ctx context.Context, all []*backup.Backup, report func(*backup.Backup, error)) error {
	v := f.Verifier()
	for _, b := range all {
		damage := v.Verify(ctx, b)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		report(b, damage)
	}
	return nil
}

func (f folder) Prune(ctx context.Context, among []*backup.Backup, o repository.PruneOptions) (result repository.Pruned, err error) {
	ids := o.Delete
	if len(ids) == 0 {
		var expired []*backup.Backup
		var damaged []error
		expired, damaged, err = f.Expired(ctx, o.Keep, slices.DeleteFunc(slices.Clone(among), (*backup.Backup).IsPartial), o.Zone)
		for _, b := range expired {
			ids = append(ids, b.ID)
		}
		for _, why := range damaged {
			result.Damaged = append(result.Damaged, repository.Damage{Err: why})
		}
	}
	if err == nil && !o.DryRun {
		result.Freed, err = f.Folder.Prune(ctx, ids)
	}
	if err == nil {
		result.Removed = ids
	}
	return result, err
}
