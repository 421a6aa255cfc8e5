package lun

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/nfs"
	"ringo/storage/nfs/nfs4"
	"ringo/storage/nfs/proto"
)

const (
	sector   = 512
	physical = 4096
	// A request that the server has delayed is repeated after a pause, which grows from firstPause to lastPause.
	firstPause = 10 * time.Millisecond
	lastPause  = 200 * time.Millisecond
)

// A link is one connection to a LUN. Reads use the mount's own session. Writes use the session of the registered key.
type link struct {
	directory
	data     proto.Handle
	transfer uint64 // the most bytes of a request
	info     atomic.Pointer[block.Info]
	// writer is the session of the last Register on this connection.
	writer      atomic.Pointer[writer]
	flying      atomic.Int32 // counts the requests in flight
	keepsBlocks atomic.Bool  // the server cannot deallocate
}

// writer is the session of a key.
type writer struct {
	*nfs4.Session
	key    uint64
	fenced atomic.Bool // the registration has ended
	cache  cacheWatch
}

// registered returns the writer, unless its registration has ended.
func (l *link) registered() *writer {
	if w := l.writer.Load(); w != nil && !w.fenced.Load() {
		return w
	}
	return nil
}

// owner returns the owner ID of a key's client. All releases must agree on it, or they cannot fence each other.
func (l *link) owner(key uint64) string { return fmt.Sprintf("ringo/%s/%016x", l.info.Load().WWN, key) }

// patiently repeats an operation for as long as the server delays it, or until ctx ends.
func patiently(ctx context.Context, f func() error) error {
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		// The pause is random, so that two nodes that preempt each other do not stay in step.
		if err := f(); !proto.StatusOf(err).Later() || !wait.Sleep(ctx, pause/2+rand.N(pause/2)) {
			return err
		}
	}
}

// attach finds a LUN's files.
func attach(ctx context.Context, m *nfs.Mount, number uint16) (*link, error) {
	l := &link{Mount: m}
	var entries listing
	var a proto.Attr
	var err error
	if l.dir, _, err = m.Walk(ctx, dirName(number)); err == nil {
		entries, err = l.list(ctx)
	}
	if err == nil && entries.id() == "" {
		err = proto.ErrNoEntry
	}
	if err == nil {
		l.id, _, err = m.Lookup(ctx, l.dir, entries.id())
	}
	if err == nil {
		l.data, a, err = m.Lookup(ctx, l.dir, dataName)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("the share has no complete folder %s: %w", dirName(number), fs.ErrNotExist)
	} else if err != nil {
		return nil, err
	}
	// A copy of the files has another file ID, so it is another LUN.
	name := sha256.Sum256(fmt.Append(nil, entries.id(), a.FileID))
	l.info.Store(&block.Info{
		Size: a.Size / physical * physical, Sector: sector, Physical: physical, Queues: 1,
		Cache: true, InFile: true, Discard: m.Session.Minor() >= 2,
		Model: fmt.Sprint("NFS 4.", m.Session.Minor()), WWN: fmt.Sprintf("%x", name[:16]),
	})
	return l, nil
}

// connect returns a link on which reads and writes can succeed now.
func connect(ctx context.Context, c Config) (l *link, err error) {
	m, err := c.server().Mount(ctx, nfs.Version4)
	if err != nil {
		return nil, err
	}
	if l, err = attach(ctx, m, c.Number); err == nil {
		err = l.check(ctx)
	}
	if err != nil {
		m.Close()
		return nil, err
	}
	return l, nil
}

func (l *link) check(ctx context.Context) error {
	transfer, err := l.Session.MaxTransfer(ctx, l.data)
	if err != nil {
		return err
	}
	l.transfer = uint64(transfer)
	var read nfs4.Compound // it fails during the grace period
	l.Session.Begin(&read)
	read.PutFH(l.data)
	read.Read(0, sector)
	if err := l.Session.Do(ctx, &read); err != nil && err != proto.ErrDelay {
		return err
	}
	writable, err := l.Session.Writable(ctx, l.data)
	if err == nil && !writable {
		return fmt.Errorf("the LUN's file is read-only: the export is, or else %w", proto.ErrAccess)
	}
	return err
}
