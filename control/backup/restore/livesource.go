package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"ringo/control/backup"
	"ringo/control/backup/catalog"
	"ringo/control/backup/repository"
	"ringo/control/fault"
	"ringo/internal/locked"
	"ringo/internal/panics"
	"ringo/memory/budget"
	"ringo/node/storage"
	"ringo/storage/hydrate"
)

// backupSource reads the backup of one live restore, for all its disks. It connects at the first read, and again after
// a failure, since the target's settings may have been corrected meanwhile.
type backupSource struct {
	targets    *catalog.Manager
	heap       *budget.Account
	heapBytes  uint64
	target, id string
	connecting chan struct{} // a lock whose wait can be canceled

	mu      sync.Mutex
	backup  *backup.Backup // nil until it is known
	current *connection    // nil while there is none
	charged bool           // heap has been charged heapBytes
	closed  bool
}

// connection stays open until its last read has ended.
type connection struct {
	*catalog.Connection
	reader *repository.RandomReader
	backup *backup.Backup
	users  int // the reads, and the source while this is its current connection
}

func newBackupSource(targets *catalog.Manager, heap *budget.Account, o storage.RestoreOrigin) *backupSource {
	s := &backupSource{targets: targets, heap: heap, heapBytes: repository.ReaderHeap, target: o.Target, id: o.Backup, connecting: make(chan struct{}, 1)}
	if !o.OnDemand {
		s.heapBytes += hydrate.CopyHeap
	}
	return s
}

// reserve charges the memory of the reader and the copy, once. Only the copy ends a restore and so frees its memory, so it
// must not depend on memory that others can take.
func (s *backupSource) reserve() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errors.New("the restore has ended")
	}
	if s.charged {
		return nil
	}
	err := fault.Reserve(s.heap, s.heapBytes, "a live restore")
	s.charged = err == nil
	return err
}

// setBackup supplies the manifest from a hold, which outlasts a prune that has just missed that hold.
func (s *backupSource) setBackup(b *backup.Backup) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backup = b
}

// isKept reports whether a user has protected the backup, so that it needs no hold.
func (s *backupSource) isKept() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.backup != nil && s.backup.Kept
}

// share returns the current connection with one more user, or nil. It also returns the manifest, if that is known.
func (s *backupSource) share() (*connection, *backup.Backup) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != nil {
		s.current.users++
	}
	return s.current, s.backup
}

// connect returns a connection. The caller calls release.
func (s *backupSource) connect(ctx context.Context) (*connection, error) {
	select {
	case s.connecting <- struct{}{}:
		defer func() { <-s.connecting }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	c, b := s.share()
	if c != nil {
		return c, nil
	}
	if err := s.reserve(); err != nil {
		return nil, err
	}
	open, err := s.targets.Open(ctx, s.target, repository.Open)
	if err != nil {
		// A label that cannot be read may be a share that is not mounted, so it does not count as damage.
		return nil, errors.New(fault.Summary(err))
	}
	c = &connection{Connection: open, backup: b, users: 1}
	if b == nil {
		c.backup, err = open.Find(ctx, s.id)
	}
	if err == nil {
		c.reader, err = open.RandomReader(c.backup)
	}
	if err != nil {
		open.Close()
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.current, s.backup = c, c.backup
		c.users++
	}
	return c, nil
}

// release ends one use of a connection. If retire is set, later reads get another.
func (s *backupSource) release(c *connection, retire bool) {
	unused := locked.Get(&s.mu, func() bool {
		c.users--
		if retire && s.current == c {
			s.current = nil
			c.users--
		}
		return c.users == 0
	})
	if unused {
		c.Close()
	}
}

func (s *backupSource) close() {
	locked.Do(&s.mu, func() {
		if s.charged {
			s.heap.Give(s.heapBytes)
		}
		s.closed, s.charged = true, false
	})
	if c, _ := s.share(); c != nil {
		s.release(c, true)
	}
}

// withDisk calls f for a disk of the backup, and marks the errors that waiting does not cure. It runs on the goroutines
// of the storage layer, which a panic of management must not reach.
func (s *backupSource) withDisk(ctx context.Context, number int, f func(*repository.RandomReader, *backup.Disk) error) error {
	err := panics.Catch(func() (err error) {
		c, err := s.connect(ctx)
		if err != nil {
			return err
		}
		defer func() { s.release(c, err != nil && ctx.Err() == nil && !errors.Is(err, backup.ErrDamaged)) }()
		disks := c.backup.Disks()
		i := slices.IndexFunc(disks, func(d backup.Disk) bool { return d.Number == number })
		if i < 0 {
			return fmt.Errorf("%w: it has no disk %d", backup.ErrDamaged, number)
		}
		return f(c.reader, &disks[i])
	})
	if errors.Is(err, backup.ErrDamaged) || errors.Is(err, backup.ErrNotFound) {
		return damageError{fmt.Sprintf("backup %s on the target %s: disk %d: %v", s.id, s.target, number, err)}
	}
	return err
}

// damageError is a hydrate.ErrDamaged with a text of its own.
type damageError struct{ text string }

func (e damageError) Error() string { return e.text }
func (e damageError) Unwrap() error { return hydrate.ErrDamaged }

// diskSource implements hydrate.Source.
type diskSource struct {
	*backupSource
	number int
}

func (s diskSource) ReadAt(ctx context.Context, p []byte, at uint64) error {
	return s.withDisk(ctx, s.number, func(r *repository.RandomReader, d *backup.Disk) error { return r.ReadAt(ctx, d, p, at) })
}

func (s diskSource) NextData(ctx context.Context, at uint64) (start uint64, err error) {
	err = s.withDisk(ctx, s.number, func(r *repository.RandomReader, d *backup.Disk) (err error) {
		start, err = r.NextData(ctx, d, at)
		return err
	})
	return start, err
}
