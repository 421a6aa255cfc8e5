package repository

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"strconv"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/control/backup"
	"ringo/internal/lazyregexp"
)

// A backup's first notes are in its manifest. That is written once and may be locked, and so may any other object. So each
// change of the notes is a new object, TIME-TAG.REVISION.notes, and the greatest name counts. A revision is a counter of
// 8 digits, and 8 random ones that decide between concurrent changes.
const (
	notesSuffix = ".notes"
	// maxSealedNotes leaves room for the salt and the tag.
	maxSealedNotes = bundle.MaxBackupNotes + 256
)

var notesName = lazyregexp.New(`^\d{8}T\d{6}Z-[0-9a-f]{8}\.[0-9a-f]{16}\.notes(\.\w{8}\.tmp)?$`)

// manifestOfNotes returns the manifest of the backup to which some notes belong.
func manifestOfNotes(name string) string {
	stem, _, _ := strings.Cut(name, ".")
	return stem + manifestSuffix
}

// latestNotes returns the name of the valid notes of each manifest that has some.
func (d documents) latestNotes() map[string]string {
	latest := map[string]string{}
	for name := range d {
		if manifest := manifestOfNotes(name); path.Ext(name) == notesSuffix && name > latest[manifest] {
			latest[manifest] = name
		}
	}
	return latest
}

// readNotes gives a backup the notes of an object. If name is empty, the manifest's notes stay.
func (n *namespace) readNotes(ctx context.Context, d documents, name string, b *backup.Backup) error {
	if name == "" {
		return nil
	}
	text, err := n.readDocument(ctx, name, min(d[name], maxSealedNotes))
	switch {
	case errors.Is(err, backup.ErrDamaged): // it is also missing if it has just been replaced
		b.Notes = backup.UnreadableNotes
	case err != nil:
		return err
	default:
		b.Notes = backup.StoredNotes(string(text))
	}
	return nil
}

// SetNotes replaces the notes of a backup, even of a locked one.
func (r *Repository) SetNotes(ctx context.Context, id, text string) error {
	if err := backup.CheckNotes(text); err != nil {
		return err
	}
	return r.each(ctx, []string{path.Dir(id)}, func(n *namespace, d documents) error {
		manifest := manifestOf(id)
		if !d.has(manifest) || !d.has(markerOf(manifest)) {
			return backup.NotFoundError(id, r.store.String())
		}
		if d.isFull() {
			return fmt.Errorf("%s has too many backups and notes; prune some", n.name)
		}
		stem, previous := strings.TrimSuffix(manifest, manifestSuffix), d.latestNotes()[manifest]
		var counter uint64
		if previous != "" {
			counter, _ = strconv.ParseUint(previous[len(stem)+1:][:8], 16, 32) // the pattern has matched it
		}
		if counter == math.MaxUint32 {
			return fmt.Errorf("%w: no revision can follow %s/%s", backup.ErrDamaged, n.backups, previous)
		}
		name := fmt.Sprintf("%s.%08x%x%s", stem, counter+1, random(4), notesSuffix)
		if err := n.putDocument(ctx, name, []byte(text), time.Time{}); err != nil {
			return err
		}
		if previous != "" {
			_ = n.dropDocument(ctx, previous) // else a prune does
		}
		return nil
	})
}

// isFull reports whether a VM's directory has no room for another backup or further notes. Four notes take the entries
// that are set aside for one backup.
func (d documents) isFull() bool {
	return len(d.with(manifestSuffix))+len(d.with(notesSuffix))/4 >= maxBackups
}

// dropOldNotes deletes the notes that were replaced, and the notes of backups that are gone.
func (s *sweeper) dropOldNotes(ctx context.Context) error {
	latest := s.listed.latestNotes()
	for _, name := range s.listed.with(notesSuffix) {
		manifest := manifestOfNotes(name)
		obsolete, err := name != latest[manifest], error(nil)
		if !obsolete {
			obsolete, err = s.obsolete(ctx, markerOf(manifest)) // they live as long as their backup's marker
		}
		if obsolete {
			err = s.dropDocument(ctx, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
