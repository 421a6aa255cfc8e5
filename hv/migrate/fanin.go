package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/hv"
	"ringo/internal/oplock"
	"ringo/memory"
)

var errEnded = errors.New("the destination does not wait for this migration")

// fanIn takes the content of a migration from one connection, or from all connections of a fanOut. Each decrypts,
// decompresses and writes to the VM's memory on its own goroutine. Disks get one write at a time.
type fanIn struct {
	vm         Incoming
	heartbeats bool          // the source takes them while the VM waits for frames
	ended      chan struct{} // closed when no more is taken
	writes     sync.WaitGroup
	disks      oplock.Mutex // held while one is written

	mu     sync.Mutex // guards what follows, and the closing of ended
	joined [MaxConnections]*joined
	since  [MaxConnections]time.Time // when a connection began to write memory; zero if it does not
	failed error                     // the first write that the VM has refused
}

// joined is a further connection.
type joined struct {
	barrier chan error    // nil for a barrier, or why it has ended
	passed  chan struct{} // all connections have reached that barrier
}

func newFanIn(vm Incoming, heartbeats bool) *fanIn {
	return &fanIn{vm: vm, heartbeats: heartbeats, ended: make(chan struct{})}
}

// offer lets further connections join, until withdraw is called.
func (t *Destination) offer(id string, f *fanIn) (withdraw func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.fanIns == nil {
		t.fanIns = map[string]*fanIn{}
	}
	t.fanIns[id] = f
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.fanIns, id)
	}
}

// end returns when no connection writes to the VM any more. If one might wait for frames, the VM is
// canceled: after the last barrier none writes.
func (f *fanIn) end() {
	f.disks.Lock()
	f.mu.Lock()
	first := !f.hasEnded()
	if first {
		close(f.ended)
	}
	f.mu.Unlock()
	f.disks.Unlock()
	if first && f.vm.MayWait() && f.writesFor(0) {
		_ = f.vm.Cancel() // it is called again, and its error reported then
	}
	f.writes.Wait()
}

func (f *fanIn) hasEnded() bool {
	select {
	case <-f.ended:
		return true
	default:
		return false
	}
}

// writesFor reports whether a write to memory has been under way for at least d.
func (f *fanIn) writesFor(d time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.ContainsFunc(f.since[:], func(t time.Time) bool { return !t.IsZero() && time.Since(t) >= d })
}

// keepAlive sends heartbeats on a connection while it or another one waits for frames.
func (f *fanIn) keepAlive(l *stream, broken func()) (stop func()) {
	if !f.heartbeats {
		return func() {}
	}
	return l.beatWhile(func() bool { return f.writesFor(heartbeatInterval / 2) }, broken)
}

// serveJoin receives content on a further connection. Its errors are the migration's.
func (t *Destination) serveJoin(l *stream, q question) error {
	t.mu.Lock()
	f := t.fanIns[q.ID]
	t.mu.Unlock()
	if f == nil {
		return l.refuse(errEnded)
	}
	if err := l.charge(contentCost, "a further connection"); err != nil {
		return l.refuse(err) // the source makes do with fewer
	}
	c, err := f.join(q.Connection)
	if err != nil {
		return l.refuse(err)
	}
	var in contentReader
	err = l.sendJSON(kindAnswer, answer{})
	defer f.keepAlive(l, func() {})()
	for err == nil {
		var k kind
		if k, _, err = in.receive(l, f.writer(q.Connection)); err != nil {
			break
		}
		if k != kindBarrier {
			err = fmt.Errorf("%w: %q on a further connection", ErrProtocol, k)
			break
		}
		// The source is silent until the slowest connection is done, so a read would time out.
		c.barrier <- nil
		select {
		case <-c.passed:
		case <-f.ended:
			return nil
		}
	}
	c.barrier <- err
	return nil
}

func (f *fanIn) join(i int) (*joined, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i < 1 || i >= MaxConnections || f.joined[i] != nil {
		return nil, fmt.Errorf("%w: connection %d", ErrProtocol, i)
	}
	f.joined[i] = &joined{make(chan error, 1), make(chan struct{}, 1)}
	return f.joined[i], nil
}

// await takes the barrier of the first connection, and waits until all other connections have delivered theirs.
func (f *fanIn) await(body []byte) error {
	if len(body) != 1 || body[0] > MaxConnections {
		return fmt.Errorf("%w: a barrier for %v connections", ErrProtocol, body)
	}
	f.mu.Lock()
	all := f.joined
	f.mu.Unlock()
	for i := 1; i < int(body[0]); i++ {
		if all[i] == nil {
			return fmt.Errorf("%w: connection %d has not joined", ErrProtocol, i)
		}
		select {
		case err := <-all[i].barrier:
			if err != nil {
				return err
			}
		case <-f.ended:
			return errEnded
		}
	}
	for i := 1; i < int(body[0]); i++ {
		all[i].passed <- struct{}{}
	}
	return nil
}

// cause explains an error of the first connection: the source closes that when a further one has failed.
func (f *fanIn) cause(err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return cmp.Or(f.failed, err)
}

// writer is the hv.Content of one connection.
type writer struct {
	in         *fanIn
	connection int
}

func (f *fanIn) writer(connection int) hv.Content { return writer{f, connection} }

// write runs do unless the fanIn has ended. since is zero for a disk.
func (w writer) write(since time.Time, do func() error) error {
	f := w.in
	f.mu.Lock()
	if f.hasEnded() {
		f.mu.Unlock()
		return errEnded
	}
	f.since[w.connection] = since
	f.writes.Add(1)
	f.mu.Unlock()
	defer f.writes.Done()
	err := do()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.since[w.connection], f.failed = time.Time{}, cmp.Or(f.failed, err)
	return err
}

func (w writer) writeDisk(do func() error) error {
	w.in.disks.Lock()
	defer w.in.disks.Unlock()
	return w.write(time.Time{}, do)
}

func (w writer) Memory(at memory.GPA, p []byte) error {
	return w.write(time.Now(), func() error { return w.in.vm.Memory(at, p) })
}

func (w writer) ZeroMemory(at memory.GPA, n uint64) error {
	return w.write(time.Now(), func() error { return w.in.vm.ZeroMemory(at, n) })
}

func (w writer) Disk(i int, at uint64, p []byte) error {
	return w.writeDisk(func() error { return w.in.vm.Disk(i, at, p) })
}

func (w writer) ZeroDisk(i int, at, n uint64) error {
	return w.writeDisk(func() error { return w.in.vm.ZeroDisk(i, at, n) })
}
