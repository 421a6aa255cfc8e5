package repository

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync"

	"ringo/control/backup"
	"ringo/internal/oplock"
)

const (
	// parallelBackups is the number of backups whose packs are determined concurrently. Markers larger than
	// smallMarker bytes are read one at a time, to bound memory.
	parallelBackups = 8
	smallMarker     = 1 << 20
	maxPageSet      = 1 << 16
)

// pageSet remembers the pages that walk has visited without an error. It may forget pages, and a nil set is always
// empty.
type pageSet struct {
	mu    sync.Mutex
	pages map[backup.Sum]bool
}

func (s *pageSet) has(entry backup.Sum) bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pages[entry]
}

func (s *pageSet) add(entry backup.Sum) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.pages) < maxPageSet {
		s.pages[entry] = true
	}
}

// walk calls f for the pack that holds each page of a backup, and for the packs that the page refers to. It skips
// the pages in done, and adds the visited pages to done.
func (n *namespace) walk(ctx context.Context, b *backup.Backup, done *pageSet, f func(packUse) error) error {
	for _, d := range b.Disks() {
		for _, entry := range d.Index {
			if entry == (backup.Sum{}) || done.has(entry) {
				continue
			}
			if err := n.walkPage(ctx, decodePageRef(entry), f); err != nil {
				return fmt.Errorf("disk %d: %w", d.Number, err)
			}
			done.add(entry)
		}
	}
	return nil
}

func (n *namespace) walkPage(ctx context.Context, ref pageRef, f func(packUse) error) error {
	if err := f(ref.use()); err != nil {
		return err
	}
	uses, err := n.readUses(ctx, ref)
	for _, u := range uses {
		if err == nil {
			err = f(u)
		}
	}
	return err
}

// check fails if a backup needs a pack that require refuses.
func (n *namespace) check(ctx context.Context, v *inventory, b *backup.Backup, refused packState) error {
	return n.walk(ctx, b, nil, func(u packUse) error { return n.require(v, u, refused) })
}

// Check fails if a pack of a backup is missing or cut short. It reads a listing and the heads of the pages.
func (r *Repository) Check(ctx context.Context, b *backup.Backup) error {
	n, err := r.namespace(b.Name)
	if err != nil {
		return err
	}
	v, err := n.inventory(ctx)
	if err == nil {
		err = n.check(ctx, v, b, 0)
	}
	if err != nil {
		return fmt.Errorf("backup %s: %w", b.ID, err)
	}
	return nil
}

// CheckListed fails if a pack of a backup is missing, cut short, archived, or has failed a verification. It takes the packs
// from the backup's marker, so a large backup costs only a longer listing.
func (r *Repository) CheckListed(ctx context.Context, b *backup.Backup) error {
	return r.each(ctx, []string{b.Name}, func(n *namespace, d documents) error {
		v, err := n.inventory(ctx)
		if err == nil {
			manifest := func() (*backup.Backup, error) { return b, nil }
			err = n.needsReader().each(ctx, d, manifestOf(b.ID), manifest, func(u packUse) error { return n.require(v, u, packArchived|packDamaged) })
		}
		if err != nil {
			return fmt.Errorf("backup %s: %w", b.ID, err)
		}
		return nil
	})
}

// needsReader finds the packs that backups need. It may skip packs that it has already reported, so each prune or
// inspection needs its own reader. It is safe for concurrent use.
type needsReader struct {
	*namespace
	done  pageSet
	large oplock.Mutex
}

func (n *namespace) needsReader() *needsReader {
	return &needsReader{namespace: n, done: pageSet{pages: map[backup.Sum]bool{}}}
}

// each calls f for the packs that a manifest or checkpoint needs. It uses the list in the marker if there is one,
// and otherwise reads the pages.
func (r *needsReader) each(ctx context.Context, d documents, name string, manifest func() (*backup.Backup, error), f func(packUse) error) error {
	if path.Ext(name) == manifestSuffix {
		if listed, err := r.byMarker(ctx, d, name, f); listed || err != nil {
			return err
		}
	}
	b, err := manifest()
	if err != nil {
		return err
	}
	return r.walk(ctx, b, &r.done, f)
}

func (r *needsReader) byMarker(ctx context.Context, d documents, name string, f func(packUse) error) (listed bool, err error) {
	if d[markerOf(name)] > smallMarker {
		r.large.Lock()
		defer r.large.Unlock()
	}
	return r.readMarker(ctx, d, name, f)
}

// eachDocument calls f concurrently for the named documents. It collects the errors that match backup.ErrDamaged
// by name, and stops at any other error.
func eachDocument(ctx context.Context, names []string, f func(ctx context.Context, name string) error) (damage map[string]error, err error) {
	var mu sync.Mutex
	damage = map[string]error{}
	requests := newGroupOf(ctx, parallelBackups)
	for i := 0; i < len(names) && err == nil; i++ {
		err = requests.start(func(ctx context.Context) error {
			err := f(ctx, names[i])
			if !errors.Is(err, backup.ErrDamaged) {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			damage[names[i]] = err
			return nil
		})
	}
	err = requests.wait(err)
	return damage, err
}
