package repository

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/control/backup"
	"ringo/control/backup/target"
)

const (
	// maxLists is the number of lists of condemned packs at which a prune stops adding more. A bucket's default
	// retention can keep old lists from being deleted, and every backup must read them all.
	maxLists = 8
	// unlistedBatch is how many packs a prune that has published no list deletes before it checks for new backups
	// again.
	unlistedBatch = 256
)

// sweeper finds and deletes the packs that no manifest needs.
type sweeper struct {
	*namespace
	needs  *needsReader
	listed documents // the last listing

	mu      sync.Mutex // guards what follows while manifests are read
	packs   *inventory
	marked  map[string]bool
	running map[runID]bool // the runs that have a partial backup
}

// sweep deletes the packs that no manifest needs. It first publishes a list of them, and then spares any that a
// newly appeared manifest needs. After a failure the list remains, because a deletion may still be in flight; the
// next sweep removes it.
//
// A full target cannot store the list. The sweep then relies on checkpoints alone: a backup saves a checkpoint
// before it uses any pack, and reuses no pack if its base is gone by then.
func (n *namespace) sweep(ctx context.Context) (freed uint64, err error) {
	s := &sweeper{namespace: n, needs: n.needsReader(), marked: map[string]bool{}, running: map[runID]bool{}}
	if s.packs, err = n.inventory(ctx); err == nil {
		err = s.mark(ctx)
	}
	if err != nil {
		return 0, err
	}
	var condemned packRanges
	for p := range s.packs.all() {
		if s.unused(p) {
			condemned.add(p)
		}
	}
	if len(condemned) > 0 {
		name, batch := fmt.Sprintf("%x%s", random(len(runID{})), condemnedSuffix), maxPacks
		if len(s.listed.with(condemnedSuffix)) >= maxLists || n.putDocument(ctx, name, condemned.encode(), time.Time{}) != nil {
			batch = unlistedBatch
		}
		freed, err = s.deletePacks(ctx, condemned, batch)
		delete(s.listed, name)
		if err == nil {
			err = n.dropDocument(ctx, name)
		}
	}
	if err != nil {
		return freed, err
	}
	return freed, s.tidy(ctx)
}

func (s *sweeper) unused(p packID) bool { return s.packs.state(p)&packUsed == 0 && !s.running[p.run] }

// mark flags the packs of all manifests, committed or not, that it has not seen yet. It lists again after
// one has vanished, since a newer checkpoint may have replaced it.
func (s *sweeper) mark(ctx context.Context) (err error) {
	var doubts map[string]error
	for range 16 {
		if s.listed, err = s.documents(ctx); err != nil {
			return err
		}
		live, _ := s.listed.checkpoints()
		names := slices.Concat(s.listed.with(manifestSuffix), s.listed.lost(), live, s.listed.heldCopies())
		names = slices.DeleteFunc(names, func(name string) bool { return s.marked[name] })
		damage, err := eachDocument(ctx, names, s.markDocument)
		if err != nil {
			return err
		}
		before := doubts
		doubts = map[string]error{}
		for _, name := range names {
			switch {
			case damage[name] == nil:
				s.marked[name] = true
			case before[name] == nil: // another prune may just be removing it
				doubts[name] = damage[name]
			case path.Ext(name) == partialSuffix: // it is never resumed, and no commit relies on it
				s.marked[name] = true
			case path.Ext(name) == heldSuffix: // it came too late, and its holder has been told so
				s.marked[name] = true
			default:
				return fmt.Errorf("no space was freed, since it is not known what backup %s needs: %w; repair it, or remove it with --delete %[1]s", s.idOf(name), damage[name])
			}
		}
		if len(doubts) == 0 {
			return nil
		}
	}
	return fmt.Errorf("the backups of %s keep changing", s.name)
}

func (s *sweeper) markDocument(ctx context.Context, name string) error {
	partial := path.Ext(name) == partialSuffix
	err := s.needs.each(ctx, s.listed, name, func() (*backup.Backup, error) {
		b, err := s.manifest(ctx, s.listed, name)
		if err == nil && partial {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.running[parseRun(name)] = true
		}
		return b, err
	}, func(u packUse) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.packs.flag(u.pack, packUsed)
		return nil
	})
	if errors.Is(err, errMissing) && !partial && !s.listed.has(markerOf(name)) { // it is never committed
		return nil
	}
	return err
}

// deletePacks deletes the condemned packs in batches, and checks for new manifests before each batch. Locked packs
// are skipped, and stay in the inventory.
func (s *sweeper) deletePacks(ctx context.Context, condemned packRanges, batch int) (freed uint64, err error) {
	requests, count := newGroup(ctx), 0
	var total atomic.Uint64
	for p := range condemned.all() {
		if count%batch == 0 {
			requests.running.Wait()
			if err = s.mark(ctx); err != nil {
				break
			}
		}
		state := s.packs.state(p)
		count++
		if !s.unused(p) {
			continue
		}
		err = requests.start(func(ctx context.Context) error {
			err := s.store.Delete(ctx, s.object(p))
			if errors.Is(err, target.ErrLocked) {
				return nil
			} else if err != nil {
				return err
			}
			total.Add(uint64(state.size()))
			s.packs.remove(p) // no other goroutine uses its entry
			if state&packDamaged == 0 {
				return nil
			}
			return s.drop(ctx, s.object(p)+damagedSuffix)
		})
		if err != nil {
			break
		}
	}
	err = requests.wait(err)
	return total.Load(), err
}

// tidy removes what interrupted commands have left.
func (s *sweeper) tidy(ctx context.Context) error {
	for name := range s.listed {
		obsolete, err := s.obsolete(ctx, name)
		if obsolete {
			err = s.dropDocument(ctx, name)
		}
		if err != nil {
			return err
		}
	}
	if err := s.dropOldNotes(ctx); err != nil {
		return err
	}
	for _, object := range s.packs.temps {
		if !s.running[parseRun(path.Base(path.Dir(object)))] {
			if err := s.store.Delete(ctx, object); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *sweeper) obsolete(ctx context.Context, name string) (bool, error) {
	switch path.Ext(name) {
	case target.TempSuffix:
		return true, nil
	case committedSuffix, damagedSuffix:
		manifest := sibling(name, manifestSuffix)
		if s.listed.has(manifest) || s.listed.has(sibling(name, keptSuffix)) {
			return false, nil
		}
		// Both may have been written during the listing.
		err := s.read(ctx, s.backups+"/"+manifest, 0, make([]byte, 1), func([]byte) error { return nil })
		if errors.Is(err, errMissing) {
			return true, nil
		} else if errors.Is(err, backup.ErrDamaged) {
			return false, nil
		}
		return false, err
	case heldSuffix:
		return parseHold(name).lapsed(), nil
	case condemnedSuffix:
		return s.spent(ctx, name)
	}
	return false, nil
}

// spent reports whether all packs in another prune's list are gone. That prune may still run, so the list
// must stay until then.
func (s *sweeper) spent(ctx context.Context, list string) (bool, error) {
	condemned, err := s.condemned(ctx, s.listed, list)
	if err != nil {
		return false, err
	}
	for p := range condemned.all() {
		if s.packs.state(p)&packExists != 0 {
			return false, nil
		}
	}
	v, err := s.inventory(ctx) // the list may name packs that are newer than the sweep's inventory
	for p := range condemned.all() {
		if v.state(p)&packExists != 0 {
			return false, err
		}
	}
	return err == nil, err
}
