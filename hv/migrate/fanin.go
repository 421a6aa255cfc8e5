package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"ringo/hv"
	"ringo/memory"
)

var errEnded = errors.New("the destination does not wait for this migration")

// fanIn is the destination's side of a fanOut. Each connection decrypts and decompresses on its own
// goroutine, and one at a time writes to the VM.
type fanIn struct {
	mu      sync.Mutex // guards joined
	joined  [MaxConnections]*joined
	writing chan struct{} // a lock, which guards vm and failed
	vm      hv.Content    // nil when no more is taken
	ended   chan struct{} // closed then
	failed  error         // the first write that the VM has refused
}

// joined is a further connection.
type joined struct {
	barrier chan error    // nil for a barrier, or why it has ended
	passed  chan struct{} // all connections have reached that barrier
}

func (t *Destination) newFanIn(id string, vm hv.Content) *fanIn {
	f := &fanIn{writing: make(chan struct{}, 1), vm: vm, ended: make(chan struct{})}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.fanIns == nil {
		t.fanIns = map[string]*fanIn{}
	}
	t.fanIns[id] = f
	return f
}

// endFanIn returns when no connection writes to the VM any more.
func (t *Destination) endFanIn(id string, f *fanIn) {
	t.mu.Lock()
	delete(t.fanIns, id)
	t.mu.Unlock()
	_ = f.write(func(hv.Content) error {
		f.vm = nil
		return nil
	})
	close(f.ended)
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
	for err = l.sendJSON(kindAnswer, answer{}); err == nil; {
		var k kind
		if k, _, err = in.receive(l, f); err != nil {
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

// await takes the barrier of the first connection, and waits for those of the others.
func (f *fanIn) await(body []byte) error {
	if f == nil || len(body) != 1 || body[0] > MaxConnections {
		return fmt.Errorf("%w: a barrier for %v connections", ErrProtocol, body)
	}
	f.mu.Lock()
	all := f.joined
	f.mu.Unlock()
	for i := 1; i < int(body[0]); i++ {
		if all[i] == nil {
			return fmt.Errorf("%w: connection %d has not joined", ErrProtocol, i)
		}
		if err := <-all[i].barrier; err != nil {
			return err
		}
	}
	for i := 1; i < int(body[0]); i++ {
		all[i].passed <- struct{}{}
	}
	return nil
}

func (f *fanIn) write(do func(vm hv.Content) error) error {
	f.writing <- struct{}{}
	defer func() { <-f.writing }()
	if f.vm == nil {
		return errEnded
	}
	err := do(f.vm)
	f.failed = cmp.Or(f.failed, err)
	return err
}

// cause explains an error of the first connection: the source closes that when a further one has failed.
func (f *fanIn) cause(err error) error {
	if f == nil {
		return err
	}
	return f.write(func(hv.Content) error { return cmp.Or(f.failed, err) })
}

// Memory implements hv.Content.
func (f *fanIn) Memory(at memory.GPA, p []byte) error {
	return f.write(func(vm hv.Content) error { return vm.Memory(at, p) })
}

// ZeroMemory implements hv.Content.
func (f *fanIn) ZeroMemory(at memory.GPA, n uint64) error {
	return f.write(func(vm hv.Content) error { return vm.ZeroMemory(at, n) })
}

// Disk implements hv.Content.
func (f *fanIn) Disk(i int, at uint64, p []byte) error {
	return f.write(func(vm hv.Content) error { return vm.Disk(i, at, p) })
}

// ZeroDisk implements hv.Content.
func (f *fanIn) ZeroDisk(i int, at, n uint64) error {
	return f.write(func(vm hv.Content) error { return vm.ZeroDisk(i, at, n) })
}
