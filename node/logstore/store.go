package logstore

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"ringo/internal/wait"
	"ringo/node/log"
)

const (
	// batchDelay is how long an entry is buffered, so that one write stores several.
	batchDelay = 2 * time.Second
	// One block is written each writeInterval on average, and up to burstWrites at once.
	writeInterval = 30 * time.Second
	burstWrites   = 128
	// Close stores the newest closeBytes of the entries that wait, within closeTimeout.
	closeBytes   = 64 << 10
	closeTimeout = 2 * time.Second
)

var (
	// ErrNoDisk says that the node has nowhere to store its log.
	ErrNoDisk = errors.New("the node has no usable node.state")

	errScanning = errors.New("node.state is still being read")
)

// Disk is the log area of node.state, as state.Keeper has it.
type Disk interface {
	LogSize() uint64
	ReadLog(offset, length uint64) ([][]byte, error)
	WriteLog(p []byte, offset uint64) error
}

// Store copies a log to a disk, and reads both. Any goroutine may use it.
type Store struct {
	log *log.Log

	mu     sync.Mutex // protects the fields below; not held during I/O
	stop   func()     // ends run, and waits for it; nil before Open
	disk   Disk
	err    error
	index  index
	boot   uint64   // the number of this boot, from 1; 0 until the disk is read
	serial uint64   // of the last write
	tail   logBlock // the last block of this boot, as it is stored
	next   uint64   // Seq of the first entry that is not stored
}

// New returns a store that serves only the in-memory log until Open.
func New(l *log.Log) *Store { return &Store{log: l, err: ErrNoDisk} }

// Open begins to store the log, in the background, until Close. It is called at most once.
func (s *Store) Open(d Disk) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.disk, s.err = d, errScanning
	s.stop = func() {
		cancel()
		select {
		case <-done:
		case <-time.After(closeTimeout):
		}
	}
	go func() {
		defer close(done)
		defer s.log.Recover("storing the log")
		s.run(ctx)
	}()
}

// Close stores the last entries, and marks the boot as shut down cleanly.
func (s *Store) Close() {
	s.mu.Lock()
	stop := s.stop
	s.mu.Unlock()
	if stop != nil {
		stop()
	}
}

// Err says why the log is not being stored; nil if it is.
func (s *Store) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// run is the only writer of the store's fields after Open, so it reads them without the lock.
func (s *Store) run(ctx context.Context) {
	for !s.succeeded(s.load()) {
		if !wait.Sleep(ctx, writeInterval) {
			return
		}
	}
	added := s.log.Watch()
	defer added.Close()
	var refilled time.Time // when the bucket is full again
	for wait.Sleep(ctx, batchDelay); ctx.Err() == nil; {
		pending := s.log.Since(s.next)
		if len(pending) == 0 {
			select {
			case <-added.C:
				wait.Sleep(ctx, batchDelay)
			case <-ctx.Done():
			}
			continue
		}
		n, err := s.write(pending, false)
		debt := max(time.Until(refilled), 0) + writeInterval
		refilled = time.Now().Add(debt)
		pause := debt - (burstWrites-1)*writeInterval
		if !s.succeeded(err) {
			pause = writeInterval
		} else if n == len(pending) {
			pause = max(pause, batchDelay)
		}
		wait.Sleep(ctx, pause)
	}
	s.finish()
}

// succeeded records the result of an access, and logs the first failure of a series.
func (s *Store) succeeded(err error) bool {
	if err != nil && (s.err == nil || s.err == errScanning) {
		s.log.Warnf("the log cannot be stored on node.state: %v", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	return err == nil
}

func (s *Store) load() error {
	x, err := scan(s.disk)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index, s.boot = x, 1
	for _, b := range x {
		s.boot, s.serial = max(s.boot, b.boot+1), max(s.serial, b.serial)
	}
	return nil
}

// finish stores the newest entries that wait, and marks the boot as ended in order.
func (s *Store) finish() {
	pending, size := s.log.Since(s.next), 0
	for i, e := range slices.Backward(pending) {
		size += recordSize + len(e.Text)
		if size > closeBytes {
			pending = pending[i+1:]
			break
		}
	}
	for !s.tail.Closed && len(pending)+len(s.tail.entries) > 0 {
		n, err := s.write(pending, true)
		if !s.succeeded(err) {
			return
		}
		pending = pending[n:]
	}
}

// write stores one block, and returns how many of the entries it has taken.
func (s *Store) write(pending []log.Entry, closing bool) (int, error) {
	s.mu.Lock()
	s.serial++
	position := s.index.allocate(int(s.disk.LogSize() / blockSize))
	s.mu.Unlock()

	b := logBlock{s.tail.header, slices.Clip(s.tail.entries)}
	n := b.fill(pending)
	if b.Number == 0 || n == 0 && len(pending) > 0 {
		b = logBlock{Boot: s.boot, Number: s.serial}
		n = b.fill(pending)
	}
	b.Serial, b.Closed = s.serial, closing && n == len(pending)
	if err := s.disk.WriteLog(b.encode(), uint64(position)*blockSize); err != nil {
		return 0, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	written := summarize(&b, position)
	s.index.add(written)
	s.tail, s.next = b, written.lastSeq+1
	return n, nil
}
