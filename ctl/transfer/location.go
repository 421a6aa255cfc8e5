package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/backup/target"
	"ringo/storage/sparse"
)

// ErrNeedsKey is the error of OpenLocation for encrypted backups without a recovery key.
var ErrNeedsKey = errors.New("the backups are encrypted, and need the recovery key")

// DiskReader reads a disk of a backup.
type DiskReader interface {
	io.ReaderAt
	sparse.Mapped
}

// Location is a folder of format 1, or a repository of format 2.
type Location interface {
	backup.Destination
	// List returns the backups of at least some names, or of all; the partial ones last, if they are asked for.
	List(ctx context.Context, names []string, withPartial bool) ([]*backup.Backup, []backup.Unreadable, error)
	// Find returns the backup with an ID, or the newest one of a name.
	Find(ctx context.Context, id string) (*backup.Backup, error)
	// Check fails if a part of a backup is missing.
	Check(ctx context.Context, b *backup.Backup) error
	// Verify reads backups whole, and reports the damage of each, or nil.
	Verify(ctx context.Context, all []*backup.Backup, report func(*backup.Backup, error)) error
	Reader(ctx context.Context, b *backup.Backup, d *backup.Disk) DiskReader
	// Prune removes the backups whose IDs are in o.Delete. Without such IDs, it
	// removes the backups in among that o.Keep does not keep.
	Prune(ctx context.Context, among []*backup.Backup, o repository.PruneOptions) (repository.Pruned, error)
	// Keep sets whether a backup is exempt from Prune.
	Keep(ctx context.Context, id string, kept bool) error
	// SetNotes replaces the notes of a backup.
	SetNotes(ctx context.Context, id, text string) error
	Close()
}

// OpenLocation opens the URL of a target, or the folder whose path is in c.URL. With a recovery key, it adds only
// encrypted backups. waiting is called whenever another command has to end first.
func OpenLocation(ctx context.Context, c target.Config, recoveryKey string, a backup.Access, waiting func()) (Location, error) {
	if target.IsURL(c.URL) {
		if err := c.Check(); err != nil {
			return nil, err
		} else if recoveryKey == "" {
			return nil, fmt.Errorf("%s: %w", c.URL, ErrNeedsKey)
		}
		store, err := target.Open(c)
		if err != nil {
			return nil, err
		}
		return openRepository(ctx, store, recoveryKey, a)
	}
	store := target.Directory(c.URL)
	switch format := formatOf(ctx, store); {
	case recoveryKey == "" && format == repository.Version:
		return nil, fmt.Errorf("%s: %w", c.URL, ErrNeedsKey)
	case recoveryKey != "" && (format != backup.Version || a == backup.Add):
		return openRepository(ctx, store, recoveryKey, a)
	}
	f, err := backup.Open(ctx, c.URL, a, waiting)
	if err != nil {
		return nil, err
	}
	return folder{f}, nil
}

// formatOf returns the version in a folder's label, or 0. Opening the folder reports what is wrong with it.
func formatOf(ctx context.Context, store target.Store) int {
	var label struct{ Version int }
	text := make([]byte, 4<<10)
	n, _ := store.Get(ctx, "ringo-backup.json", "", 0, text)
	_ = json.Unmarshal(text[:n], &label)
	return label.Version
}
