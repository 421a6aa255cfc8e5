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
	"path"
	"strings"

	"filippo.io/age"

	"ringo/api/errcode"
	"ringo/control/backup"
	"ringo/control/backup/target"
	"ringo/internal/lazyregexp"
)

const (
	labelObject = "ringo-backup.json"
	maxLabel    = 4 << 10
	// maxCopies is how many markers findLabel tries when it looks for a copy of the label.
	maxCopies = 16
)

// label is the content of labelObject. The marker of each backup begins with a copy.
type label struct {
	Version int    `json:"version"`
	Owner   string `json:"owner"`
	Key     []byte `json:"key"` // an age file with the data key
	MAC     []byte `json:"mac"` // proves that the holder of the recovery key chose Key; age does not authenticate the sender
}

func (l label) mac(id *age.X25519Identity) []byte {
	return secret(id.String()).mac("label", append([]byte(l.Owner), l.Key...))
}

func (l label) encode() []byte {
	text, _ := json.Marshal(l) // it cannot fail
	return append(text, '\n')
}

var ownerText = lazyregexp.New(`^[a-z0-9]{4}$`)

var errNewerFormat = errors.New("take a newer one")

// unlocked is a label whose data key has been decrypted with the recovery key.
type unlocked struct {
	label []byte // the encoded label, which is one line
	owner string
	key   secret
}

// unlock takes the data key from a label.
func unlock(id *age.X25519Identity, text []byte) (unlocked, error) {
	var l label
	err := json.Unmarshal(text, &l)
	switch authentic := hmac.Equal(l.MAC, l.mac(id)); {
	case l.Version == backup.Version && !authentic:
		return unlocked{}, errors.New("it is a folder of format 1, which is not encrypted")
	case l.Version > Version && !authentic: // a newer format has a different MAC; with a valid MAC, the version number is merely damaged
		return unlocked{}, fmt.Errorf("it has format %d, and this version of Ringo knows %d; %w", l.Version, Version, errNewerFormat)
	case err != nil || l.Version != Version || !ownerText.MatchString(l.Owner):
		return unlocked{}, fmt.Errorf("%s is %w", labelObject, backup.ErrDamaged)
	case !authentic:
		return unlocked{}, ErrWrongKey
	}
	u := unlocked{label: l.encode(), owner: l.Owner}
	plain, err := age.Decrypt(bytes.NewReader(l.Key), id)
	if err == nil {
		u.key, err = io.ReadAll(io.LimitReader(plain, keySize+1))
	}
	if err != nil || len(u.key) != keySize {
		return unlocked{}, ErrWrongKey
	}
	return u, nil
}

// putLabel creates a repository by writing its label. The data key is derived from the recovery key. Clients that
// race to create the repository therefore agree on the data key, even if the server lets all their exclusive
// writes succeed.
func putLabel(ctx context.Context, store target.Store, recoveryKey string) error {
	id, _ := parseKey(recoveryKey) // Open has checked it
	var wrapped bytes.Buffer
	w, err := age.Encrypt(&wrapped, id.Recipient())
	if err != nil {
		return err
	}
	if _, err := w.Write(secret(id.String()).derive(nil, "data key")); errors.Join(err, w.Close()) != nil {
		return errors.New("the data key cannot be wrapped")
	}
	l := label{Version: Version, Owner: strings.ToLower(rand.Text()[:4]), Key: wrapped.Bytes()}
	l.MAC = l.mac(id)
	return store.Put(ctx, labelObject, l.encode(), target.PutOptions{Exclusive: true, LockUntil: lockEnd(store)})
}

// readLabel reads and unlocks the label at the start of an object. unusable reports a label that is missing,
// damaged or cannot be unlocked. err reports a failure of the target.
func (r *Repository) readLabel(ctx context.Context, object string) (u unlocked, unusable, err error) {
	err = r.read(ctx, object, 0, make([]byte, maxLabel), func(text []byte) error {
		if object != labelObject {
			text, _, _ = bytes.Cut(text, []byte{'\n'})
		}
		u, unusable = unlock(r.identity, text)
		return unusable
	})
	if err == unusable || errors.Is(err, backup.ErrDamaged) {
		return u, err, nil
	}
	return u, nil, err
}

// findLabel unlocks the repository's label. If that is unusable, findLabel looks for a copy in the markers of
// backups.
func (r *Repository) findLabel(ctx context.Context) (u unlocked, isCopy bool, err error) {
	u, lost, err := r.readLabel(ctx, labelObject)
	if lost == nil {
		return u, false, err
	} else if errors.Is(lost, errNewerFormat) {
		return u, false, lost
	}
	var markers []string
	enough := errors.New("enough")
	err = r.store.List(ctx, backupsDir, func(o target.Object) error {
		if path.Ext(o.Name) == committedSuffix && o.Size > emptyMarker && !o.Archived {
			if markers = append(markers, o.Name); len(markers) == maxCopies {
				return enough
			}
		}
		return nil
	})
	if err != nil && !errors.Is(err, enough) {
		return u, false, err
	}
	for _, marker := range markers {
		u, unusable, err := r.readLabel(ctx, marker)
		if err != nil || unusable == nil && u.key.revealName(path.Base(path.Dir(marker))) != "" {
			return u, true, err
		}
	}
	return u, false, lost
}

// checkLabel fails unless the store still holds a repository with the data key that r was opened with. isCopy
// reports that only a copy of the label was usable.
func (r *Repository) checkLabel(ctx context.Context) (isCopy bool, err error) {
	u, isCopy, err := r.findLabel(ctx)
	if errors.Is(err, backup.ErrDamaged) || errors.Is(err, ErrWrongKey) || err == nil && !bytes.Equal(u.key, r.key) {
		return false, errcode.About(r.store.String(), fmt.Errorf("%w with this data key any more: %s is missing or was replaced", ErrNoRepository, labelObject))
	}
	return isCopy, err
}

// repairLabel calls checkLabel, and restores a missing or damaged label from a copy. It first saves the damaged
// label under another name.
func (r *Repository) repairLabel(ctx context.Context, note func(string, ...any)) error {
	if isCopy, err := r.checkLabel(ctx); err != nil || !isCopy {
		return err
	}
	old := make([]byte, maxLabel)
	if n, err := r.store.Get(ctx, labelObject, "", 0, old); err == nil && n > 0 {
		if err := r.store.Put(ctx, labelObject+damagedSuffix, old[:n], target.PutOptions{}); err != nil {
			return err
		}
	}
	note("%s was missing or damaged, and is written again from a copy", labelObject)
	return r.store.Put(ctx, labelObject, r.label, target.PutOptions{LockUntil: lockEnd(r.store)})
}
