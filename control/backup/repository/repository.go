package repository

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"filippo.io/age"

	"ringo/control/backup"
	"ringo/control/backup/target"
	"ringo/internal/limits"
)

// Version is the format's version.
const Version = 2

// The heap that each use of a repository needs at most, in bytes, whatever the size of the disks.
const (
	BackupHeap = 72 << 20 // a backup.Engine
	ReaderHeap = 56 << 20 // a Reader, or Verify
	PruneHeap  = 40 << 20 // Prune
)

const (
	labelObject = "ringo-backup.json"
	maxLabel    = 4 << 10
	backupsDir  = "backups"
	packsDir    = "packs"
)

// Errors that callers tell apart, beside backup.ErrNotFound and backup.ErrDamaged.
var (
	ErrNoRepository = errors.New("there is no backup repository")
	ErrWrongKey     = errors.New("the recovery key does not open the repository")
)

// label is the content of labelObject.
type label struct {
	Version int    `json:"version"`
	Owner   string `json:"owner"`
	Key     []byte `json:"key"` // an age file with the data key
	MAC     []byte `json:"mac"` // proves that the holder of the recovery key has chosen it, which age does not
}

func (l label) mac(id *age.X25519Identity) []byte {
	return secret(id.String()).mac("label", append([]byte(l.Owner), l.Key...))
}

var ownerText = regexp.MustCompile(`^[a-z0-9]{4}$`)

// Repository is an open repository. Any goroutine may use it. It holds nothing that needs to be closed;
// the store stays the caller's.
type Repository struct {
	store target.Store
	label []byte // as it is stored
	owner string
	key   secret
}

// Open opens a repository with the text of its recovery key.
func Open(ctx context.Context, store target.Store, recoveryKey string) (*Repository, error) {
	id, err := parseKey(recoveryKey)
	if err != nil {
		return nil, err
	}
	r := &Repository{store: store}
	err = r.read(ctx, labelObject, 0, make([]byte, maxLabel), func(text []byte) error { return r.unlock(id, text) })
	switch {
	case errors.Is(err, errMissing):
		return nil, fmt.Errorf("%s: %w: it has no %s", store, ErrNoRepository, labelObject)
	case err != nil && !strings.HasPrefix(err.Error(), store.String()):
		return nil, fmt.Errorf("%s: %w", store, err)
	case err != nil:
		return nil, err
	}
	return r, nil
}

// unlock takes the data key from a label.
func (r *Repository) unlock(id *age.X25519Identity, text []byte) error {
	var l label
	switch err := json.Unmarshal(text, &l); {
	case l.Version == backup.Version:
		return errors.New("it is a folder of format 1, which is not encrypted")
	case l.Version > Version:
		return fmt.Errorf("it has format %d, and this version of Ringo knows %d; take a newer one", l.Version, Version)
	case err != nil || l.Version != Version || !ownerText.MatchString(l.Owner):
		return fmt.Errorf("%s is %w", labelObject, backup.ErrDamaged)
	case !hmac.Equal(l.MAC, l.mac(id)):
		return ErrWrongKey
	}
	plain, err := age.Decrypt(bytes.NewReader(l.Key), id)
	if err == nil {
		r.key, err = io.ReadAll(io.LimitReader(plain, keySize+1))
	}
	if err != nil || len(r.key) != keySize {
		return ErrWrongKey
	}
	r.label, r.owner = bytes.Clone(text), l.Owner
	return nil
}

// OpenOrCreate is Open that makes a repository in an empty store. Several clients may do so at once.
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

func putLabel(ctx context.Context, store target.Store, recoveryKey string) error {
	id, _ := parseKey(recoveryKey) // Open has checked it
	var wrapped bytes.Buffer
	w, err := age.Encrypt(&wrapped, id.Recipient())
	if err != nil {
		return err
	}
	if _, err := w.Write(random(keySize)); errors.Join(err, w.Close()) != nil {
		return errors.New("the data key cannot be wrapped")
	}
	l := label{Version: Version, Owner: strings.ToLower(rand.Text()[:4]), Key: wrapped.Bytes()}
	l.MAC = l.mac(id)
	text, _ := json.Marshal(l) // it cannot fail
	return store.Put(ctx, labelObject, append(text, '\n'), target.PutOptions{Exclusive: true, LockUntil: lockEnd(store)})
}

// Owner implements backup.Destination.
func (r *Repository) Owner() string { return r.owner }

// checkLabel fails if the store no longer has the label that the repository was opened with.
func (r *Repository) checkLabel(ctx context.Context) error {
	err := r.read(ctx, labelObject, 0, make([]byte, maxLabel), func(text []byte) error {
		if !bytes.Equal(text, r.label) {
			return backup.ErrDamaged
		}
		return nil
	})
	if errors.Is(err, backup.ErrDamaged) {
		return fmt.Errorf("%s: %w with this data key any more: %s is missing or was replaced", r.store, ErrNoRepository, labelObject)
	}
	return err
}

// errMissing is the error for an object that has no version.
var errMissing = errors.New("is missing")

func missing(object string) error {
	return fmt.Errorf("%w: %s %w", backup.ErrDamaged, object, errMissing)
}

func forged(object string) error {
	return fmt.Errorf("%w: %s fails its authentication", backup.ErrDamaged, object)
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
