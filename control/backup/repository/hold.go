package repository

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"ringo/control/backup"
	"ringo/internal/limits"
)

const (
	// MaxHold is the longest time for which a hold can be placed at once.
	MaxHold = 30 * 24 * time.Hour
	// maxHeldFor is how many bytes of a hold's purpose an error has.
	maxHeldFor = 300
)

// ErrHeld is returned for an attempt to delete a backup that is being read.
var ErrHeld = errors.New("is in use")

// hold is a document that keeps a backup from pruning and deletion until a time. Its name is
// TIME-TAG.HOLDER-UNTIL.held, so a listing tells which backups are held.
//
// Its content is a copy of the manifest. A prune that has looked for holds just before this one was written still
// deletes the manifest, but its sweep lists again, and spares the packs that the copy needs.
type hold struct {
	name     string
	manifest string // the name of the backup's manifest
	holder   string // see holderTag
	until    time.Time
}

// holderTag shortens the name of a holder, and hides it from the target.
func holderTag(holder string) string {
	sum := sha256.Sum256([]byte(holder))
	return fmt.Sprintf("%x", sum[:8])
}

func holdName(id, holder string, until time.Time) string {
	return fmt.Sprintf("%s.%s-%s%s", path.Base(id), holderTag(holder), until.UTC().Format(timeFormat), heldSuffix)
}

// parseHold takes apart a name that holdPattern has matched. A hold whose time is no date has lapsed.
func parseHold(name string) hold {
	stem, rest, _ := strings.Cut(strings.TrimSuffix(name, heldSuffix), ".")
	holder, end, _ := strings.Cut(rest, "-")
	until, _ := time.Parse(timeFormat, end)
	return hold{name: name, manifest: stem + manifestSuffix, holder: holder, until: until}
}

// lapsed reports whether prunes ignore the hold.
//
// A hold that ends too far ahead comes from a wrong clock, and would outlive its holder by years. But if the backup
// lies ahead too, the wrong clock may be this one.
func (h hold) lapsed() bool {
	left := time.Until(h.until)
	return left <= 0 || left > 2*MaxHold && !isAhead(h.manifest)
}

// holds returns the holds for which wanted is true, in the order of their names.
func (d documents) holds(wanted func(hold) bool) (some []hold) {
	for _, name := range d.with(heldSuffix) {
		if h := parseHold(name); wanted(h) {
			some = append(some, h)
		}
	}
	return some
}

// holdsOf returns the holds of one holder on a backup, also lapsed ones. The last one ends latest.
func (d documents) holdsOf(id, holder string) []hold {
	tag := holderTag(holder)
	return d.holds(func(h hold) bool { return h.manifest == manifestOf(id) && h.holder == tag })
}

// lastHolds returns the hold that ends last on each held backup, by the name of its manifest.
func (d documents) lastHolds() map[string]hold {
	last := map[string]hold{}
	for _, h := range d.holds(func(h hold) bool { return !h.lapsed() }) {
		if h.until.After(last[h.manifest].until) {
			last[h.manifest] = h
		}
	}
	return last
}

// heldCopies returns the holds in force that stand in for a deleted manifest.
func (d documents) heldCopies() (names []string) {
	for _, h := range d.holds(func(h hold) bool { return !h.lapsed() && !d.has(h.manifest) }) {
		names = append(names, h.name)
	}
	return names
}

// HeldError returns an error that wraps ErrHeld.
func HeldError(id string) error {
	return fmt.Errorf("backup %s %w: a node reads it", id, ErrHeld)
}

// explainHold returns a HeldError that says whose a hold is, and when it ends.
func (n *namespace) explainHold(ctx context.Context, d documents, id string, h hold) error {
	reader := "an unknown reader" // if the hold is damaged, or has just been renewed
	if text, err := n.readDocument(ctx, h.name, d[h.name]); err == nil {
		if b, err := backup.Decode(id, text); err == nil && b.HeldFor != "" {
			reader = limits.Cut(b.HeldFor, maxHeldFor)
		}
	}
	return fmt.Errorf("%w. It is held for %s; if that node is gone, the hold lapses at %s", HeldError(id), reader, h.until.Format(time.RFC3339))
}

// breakHolds deletes all holds on some backups, except those that the bucket has locked.
func (n *namespace) breakHolds(ctx context.Context, d documents, ids []string) error {
	for _, h := range d.holds(func(h hold) bool { return slices.Contains(ids, n.idOf(h.name)) }) {
		if err := n.dropDocument(ctx, h.name); err != nil {
			return err
		}
	}
	return nil
}

// Holder is a reader of a backup.
type Holder struct {
	// Name is any text that no other reader uses.
	Name string
	// Purpose completes "It is held for", and names the reader's node.
	Purpose string
}

// Hold keeps a backup from pruning and deletion for a term, and returns it. It replaces the earlier holds of the same
// holder, so a holder renews its hold by calling Hold again.
func (r *Repository) Hold(ctx context.Context, id string, holder Holder, term time.Duration) (b *backup.Backup, err error) {
	if term <= 0 || term > MaxHold {
		return nil, fmt.Errorf("term: a hold lasts for at most %v, not for %v", MaxHold, term)
	}
	err = r.each(ctx, []string{path.Dir(id)}, func(n *namespace, d documents) error {
		b, err = n.hold(ctx, d, id, holder, time.Now().Add(term))
		return err
	})
	return b, err
}

func (n *namespace) hold(ctx context.Context, d documents, id string, holder Holder, until time.Time) (*backup.Backup, error) {
	gone := backup.NotFoundError(id, n.store.String())
	earlier := d.holdsOf(id, holder.Name)

	// source is the document that has protected the packs so far.
	source := manifestOf(id)
	if !d.has(source) || !d.has(markerOf(source)) {
		i := slices.IndexFunc(earlier, func(h hold) bool { return !h.lapsed() })
		if i < 0 {
			return nil, gone
		}
		source = earlier[i].name
	}
	text, err := n.readDocument(ctx, source, d[source])
	if errors.Is(err, errMissing) {
		return nil, gone
	} else if err != nil {
		return nil, err
	}
	b, err := backup.Decode(id, text)
	if err != nil {
		return nil, err
	}
	b.HeldFor = holder.Purpose
	if text, err = b.Encode(); err != nil {
		return nil, err
	}

	name := holdName(id, holder.Name, until)
	if !d.has(name) {
		if err := n.putDocument(ctx, name, text, time.Time{}); err != nil {
			return nil, err
		}
	}
	// If the source is still there, any sweep that misses the source begins after this point, and so finds the hold.
	if d, err = n.documents(ctx); err != nil {
		return nil, err
	}
	if !d.has(source) {
		return nil, errors.Join(gone, n.dropDocument(ctx, name))
	}
	for _, h := range earlier {
		if h.name != name {
			_ = n.dropDocument(ctx, h.name) // the next renewal tries again, and it lapses by itself
		}
	}
	return b, nil
}

// Release ends the holds of one holder on a backup. A hold that the bucket has locked stays until it lapses.
func (r *Repository) Release(ctx context.Context, id, holder string) error {
	return r.each(ctx, []string{path.Dir(id)}, func(n *namespace, d documents) error {
		for _, h := range d.holdsOf(id, holder) {
			if err := n.dropDocument(ctx, h.name); err != nil {
				return err
			}
		}
		return nil
	})
}
