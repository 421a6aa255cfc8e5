package migrate

import (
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
	mu       sync.Mutex                 // guards what follows
	barriers [MaxConnections]chan error // of each further connection: nil for a barrier, or why it has ended
	writing  chan struct{}              // a lock, which guards vm
	vm       hv.Content                 // nil when no more is taken
}

func (t *Destination) newFanIn(id string, vm hv.Content) *fanIn {
	f := &fanIn{writing: make(chan struct{}, 1), vm: vm}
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
}

// serveJoin receives content on a further connection. Its errors are the migration's.
func (t *Destination) serveJoin(l *stream, q question) error {
	t.mu.Lock()
	f := t.fanIns[q.ID]
	t.mu.Unlock()
	if f == nil {
		return l.refuse(errEnded)
	}
	barriers, err := f.join(q.Connection)
	if err != nil {
		return l.refuse(err)
	}
	var in contentReader
	for err = l.sendJSON(kindAnswer, answer{}); err == nil; {
		var k kind
		if k, _, err = in.receive(l, f); err != nil {
			break
		}
		// The source waits for the end of a round before it begins another.
		if k != kindBarrier || len(barriers) > 0 {
			err = fmt.Errorf("%w: %q on a further connection", ErrProtocol, k)
		} else {
			barriers <- nil
		}
	}
	barriers <- err
	return nil
}

func (f *fanIn) join(i int) (chan error, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i < 1 || i >= MaxConnections || f.barriers[i] != nil {
		return nil, fmt.Errorf("%w: connection %d", ErrProtocol, i)
	}
	f.barriers[i] = make(chan error, 2)
	return f.barriers[i], nil
}

// await takes the barrier of the first connection, and waits for those of the others.
func (f *fanIn) await(body []byte) error {
	if f == nil || len(body) != 1 || body[0] > MaxConnections {
		return fmt.Errorf("%w: a barrier for %v connections", ErrProtocol, body)
	}
	for i := 1; i < int(body[0]); i++ {
		f.mu.Lock()
		barriers := f.barriers[i]
		f.mu.Unlock()
		if barriers == nil {
			return fmt.Errorf("%w: connection %d has not joined", ErrProtocol, i)
		}
		if err := <-barriers; err != nil {
			return err
		}
	}
	return nil
}

func (f *fanIn) write(do func(vm hv.Content) error) error {
	f.writing <- struct{}{}
	defer func() { <-f.writing }()
	if f.vm == nil {
		return errEnded
	}
	return do(f.vm)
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
