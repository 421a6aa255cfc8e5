package repository

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"filippo.io/age"

	"ringo/api/errcode"
	"ringo/control/backup"
	"ringo/control/backup/target"
	"ringo/internal/limits"
)

// Version is the format's version.
const Version = 2

// The heap that each use of a repository needs at most, in bytes, whatever the size of the disks.
const (
	BackupHeap = 72 << 20 // a backup.Engine
	ReaderHeap = 56 << 20 // a Reader, or a verification
	PruneHeap  = 40 << 20 // Prune
)

const (
	backupsDir = "backups"
	packsDir   = "packs"
)

// Errors that callers tell apart, beside backup.ErrNotFound and backup.ErrDamaged.
var (
	ErrNoRepository = errors.New("there is no backup repository")
	ErrWrongKey     = errors.New("the recovery key does not open the repository")
)

// Repository is an open repository. Any goroutine may use it. It holds nothing that needs to be closed;
// the store stays the caller's.
type Repository struct {
	store    target.Store
	identity *age.X25519Identity // the recovery key
	unlocked
}

// Open opens a repository with the text of its recovery key. If the label is missing or damaged, Open uses a copy
// from a marker.
func Open(ctx context.Context, store target.Store, recoveryKey string) (*Repository, error) {
	id, err := parseKey(recoveryKey)
	if err != nil {
		return nil, err
	}
	r := &Repository{store: store, identity: id}
	r.unlocked, _, err = r.findLabel(ctx)
	switch {
	case errors.Is(err, errMissing):
		return nil, fmt.Errorf("%s: %w: it has no %s", store, ErrNoRepository, labelObject)
	case err != nil:
		return nil, errcode.About(store.String(), err)
	}
	return r, nil
}

// OpenOrCreate opens a repository, and first creates it if the store is empty. Several clients may do so at once.
func OpenOrCreate(ctx context.Context, store target.Store, recoveryKey string) (*Repository, error) {
	r, err := Open(ctx, store, recoveryKey)
	if !errors.Is(err, ErrNoRepository) {
		return r, err
	}
	err = store.List(ctx, "", func(o target.Object) error {
		if strings.HasPrefix(o.Name, labelObject) {
			return nil
		}
		return fmt.Errorf("there is no %s, but other files such as %s; name an empty place", labelObject, limits.Quote(o.Name))
	})
	if err == nil {
		err = putLabel(ctx, store, recoveryKey)
	}
	r, opening := Open(ctx, store, recoveryKey) // another client may have been first
	if opening != nil && err != nil && !errors.Is(err, target.ErrExists) {
		return nil, err
	}
	return r, opening
}

// Owner implements backup.Destination.
func (r *Repository) Owner() string { return r.owner }

// errMissing is the error for an object that has no version.
var errMissing = errors.New("is missing")

func missing(object string) error {
	return fmt.Errorf("%w: %s %w", backup.ErrDamaged, object, errMissing)
}

func forged(object string) error {
	return fmt.Errorf("%w: %s fails its authentication", backup.ErrDamaged, object)
}

func archived(object string) error {
	return fmt.Errorf("%w: %s is in an archive storage class; exempt the backups from the bucket's lifecycle rules", backup.ErrDamaged, object)
}

// isCoordinationObject reports whether an object is a checkpoint, a hold or a list of condemned
// packs, which keep backups, readers and prunes from harming each other. Damaged objects
// of these kinds are ignored. Such an object must therefore not count as
// damaged if another client might be able to read it.
func isCoordinationObject(object string) bool {
	return strings.HasSuffix(object, partialSuffix) || strings.HasSuffix(object, heldSuffix) || strings.HasSuffix(object, condemnedSuffix)
}

// read passes a range of an object to accept, which authenticates it. If the current version is missing
// or not accepted, it tries the oldest ones: objects are written once, so a later version is an attacker's.
func (r *Repository) read(ctx context.Context, object string, offset int64, buffer []byte, accept func([]byte) error) error {
	failure := missing(object)
	for i, versions := 0, []string{""}; i < len(versions); i++ {
		n, err := r.store.Get(ctx, object, versions[i], offset, buffer)
		if err == nil {
			if failure = accept(buffer[:n]); failure == nil {
				return nil
			}
		} else if errors.Is(err, target.ErrArchived) {
			failure = archived(object)
		} else if errors.Is(err, target.ErrUnreadable) && !isCoordinationObject(object) {
			failure = fmt.Errorf("%w: %s: %w", backup.ErrDamaged, object, target.ErrUnreadable)
		} else if !errors.Is(err, target.ErrNotFound) {
			return err
		}
		if i == 0 {
			older, err := r.store.Versions(ctx, object)
			if err != nil {
				return err
			}
			versions = append(versions, older...)
		}
	}
	return failure
}
