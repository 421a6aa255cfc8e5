package migrate

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"ringo/hv"
	"ringo/memory"
)

// Arriving is a VM that can be received: an hv.Arrival.
type Arriving interface {
	hv.Content
	State([]byte) error
	// Activate makes the VM this node's, also after a restart of the node, and lets it run.
	// After an error it is not, unless that is ErrOpen.
	Activate(run bool) error
	Cancel() error
}

// Host is what a target can do about a VM that comes.
type Host interface {
	// Name is that of the node.
	Name() string
	// Obstacles are all reasons for which the VM cannot come.
	Obstacles(*Hello) []string
	// Prepare makes room for it.
	Prepare(*Hello) (Arriving, error)
	// Hold makes a VM that has all it needs ready for its cluster, which may let it run from
	// now on. Decided waits until that has decided, and says whether the VM is this node's.
	Hold(h *Hello, run bool)
	Decided(h *Hello) (here bool)
	// Ended is told what became of a VM that was prepared.
	Ended(h *Hello, runs bool)
	// Forget is told that nobody will ask for a move any more whose VM was activated.
	Forget(id string) error
}

// remembered is how long a target knows that it has not taken a VM. It would not take it
// later either: the connection on which "go" could come is long gone.
const remembered = 24 * time.Hour

// Target receives VMs. The zero value with a Host is ready.
type Target struct {
	Host Host

	mu    sync.Mutex
	moves map[string]*outcome
}

// ErrOpen says that only a restart of the target shows whether a VM is its own, since it
// could not write that down. The source asks until then.
var ErrOpen = errors.New("this node cannot note whether the VM is its own, and has to be restarted")

// outcome is what became of a move.
type outcome struct {
	at   time.Time
	done chan struct{} // closed when the rest is known
	runs bool
	err  error // ErrOpen or nil
}

// begin lets one caller decide what becomes of a move. The others wait for it: the
// answer to Ask that a VM does not run here keeps it from doing so later.
func (t *Target) begin(id string) (decide func(runs bool, err error), known *outcome) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if o := t.moves[id]; o != nil {
		return nil, o
	}
	for old, o := range t.moves {
		if time.Since(o.at) > remembered && o.refused() {
			delete(t.moves, old)
		}
	}
	o := &outcome{at: time.Now(), done: make(chan struct{})}
	t.know(id, o)
	return func(runs bool, err error) {
		o.runs, o.err = runs, err
		close(o.done)
	}, nil
}

// know notes an outcome. The caller holds mu.
func (t *Target) know(id string, o *outcome) {
	if t.moves == nil {
		t.moves = map[string]*outcome{}
	}
	t.moves[id] = o
}

// refused tells whether it is known that the VM did not come.
func (o *outcome) refused() bool {
	select {
	case <-o.done:
		return !o.runs && o.err == nil
	default:
		return false
	}
}

// Taken says that a VM was activated here before this node was restarted.
func (t *Target) Taken(id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	o := &outcome{at: time.Now(), done: make(chan struct{}), runs: true}
	close(o.done)
	t.know(id, o)
}

// forget is for a move that its source has done with.
func (t *Target) forget(id string) error {
	if err := t.Host.Forget(id); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.moves, id)
	return nil
}

// never says whether a move has ended well. If nothing is known of it, it never will.
func (t *Target) never(id string) (runs bool, err error) {
	decide, known := t.begin(id)
	if decide != nil {
		decide(false, nil)
		return false, nil
	}
	<-known.done
	return known.runs, known.err
}

// Serve receives a VM, or answers a question, on a connection.
func (t *Target) Serve(c io.ReadWriter) error {
	l := newLine(c)
	k, p, err := l.receive(nil)
	if err != nil {
		return err
	}
	switch k {
	case kindAsk, kindForget:
		return t.reply(l, k, p)
	case kindHello:
		var h Hello
		if err := json.Unmarshal(p, &h); err != nil {
			return fmt.Errorf("%w: %w", ErrProtocol, err)
		}
		return t.receive(l, &h)
	}
	return fmt.Errorf("%w: it began with %q", ErrProtocol, k)
}

// reply answers a question about a move.
func (t *Target) reply(l *line, k kind, p []byte) error {
	var q question
	if err := json.Unmarshal(p, &q); err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	if name := t.Host.Name(); q.Node != name {
		return l.refuse(fmt.Errorf("this is node %s, and the question is for %s", name, q.Node))
	}
	if k == kindAsk {
		runs, err := t.never(q.ID)
		if err != nil {
			return l.refuse(err)
		}
		return l.sendJSON(kindAnswer, answer{Runs: runs})
	}
	if err := t.forget(q.ID); err != nil {
		return errors.Join(err, l.refuse(err))
	}
	return l.sendJSON(kindAnswer, answer{})
}

// receive takes a VM in. The source is told of everything that fails here.
func (t *Target) receive(l *line, h *Hello) (err error) {
	obstacles := t.Host.Obstacles(h)
	if h.Version != Version {
		obstacles = append(obstacles, fmt.Sprintf("this node speaks version %d of the protocol, the other one %d; update the older one", Version, h.Version))
	}
	if len(obstacles) > 0 || h.Check {
		return l.sendJSON(kindAnswer, answer{Obstacles: obstacles, SharedImages: h.SharedImages})
	}
	vm, err := t.Host.Prepare(h)
	if err != nil {
		return errors.Join(err, l.refuse(err))
	}
	runs := false
	defer func() {
		if !runs {
			_, open := t.never(h.ID)
			err = errors.Join(err, vm.Cancel())
			if open != nil {
				return
			}
		}
		t.Host.Ended(h, runs)
	}()
	if err := l.sendJSON(kindAnswer, answer{Node: t.Host.Name(), SharedImages: h.SharedImages}); err != nil {
		return err
	}
	if err := l.takeAll(vm); err != nil {
		return err
	}
	k, p, err := l.receive(nil)
	if err != nil {
		return err
	}
	if k == kindHold && len(p) == 1 && h.Epoch != 0 {
		t.Host.Hold(h, p[0] == 1)
		// Even if the answer is lost, the cluster may give the VM to this node: when the
		// source dies.
		err := l.sendJSON(kindAnswer, answer{})
		if runs = t.Host.Decided(h); runs {
			return nil
		}
		return err
	}
	if k != kindGo || len(p) != 1 {
		return fmt.Errorf("%w: %q in the place of go", ErrProtocol, k)
	}
	decide, _ := t.begin(h.ID)
	if decide == nil {
		err := errors.New("the source has asked what became of the VM, and keeps it")
		return errors.Join(err, l.refuse(err))
	}
	err = vm.Activate(p[0] == 1)
	runs = err == nil
	if errors.Is(err, ErrOpen) {
		decide(false, err)
		return err // no answer: the source asks
	}
	decide(runs, nil)
	if err != nil {
		return errors.Join(err, l.refuse(err))
	}
	_ = l.sendJSON(kindAnswer, answer{Runs: true}) // else it asks
	return nil
}

func (l *line) refuse(err error) error {
	return l.sendJSON(kindAnswer, answer{Obstacles: []string{err.Error()}})
}

// takeAll takes content until the state has come and is taken.
func (l *line) takeAll(vm Arriving) error {
	buf, plain := make([]byte, maxMessage), []byte(nil)
	for {
		k, p, err := l.receive(buf)
		if err != nil {
			return err
		}
		switch k {
		case kindRound:
			err = l.sendNow(kindRound)
		case kindState:
			if err = vm.State(p); err != nil {
				return errors.Join(err, l.refuse(err))
			}
			return l.sendJSON(kindAnswer, answer{})
		default:
			if k == kindPacked && plain == nil {
				plain = make([]byte, maxPiece)
			}
			if err = content(vm, k, p, plain); err != nil {
				return err
			}
		}
		if err != nil {
			return err
		}
	}
}

// content gives a piece to the VM. plain is room for what is compressed.
func content(vm hv.Content, k kind, p, plain []byte) error {
	packed := k == kindPacked && len(p) > 0
	if packed {
		if k, p = kind(p[0]), p[1:]; k != kindMemory && k != kindDisk {
			return fmt.Errorf("%w: %q, compressed", ErrProtocol, k)
		}
	}
	lengths := map[kind][]int{kindMemory: {8}, kindZero: {8, 8}, kindDisk: {4, 8}, kindBlank: {4, 8, 8}}[k]
	if lengths == nil {
		return fmt.Errorf("%w: %q in the middle of a VM", ErrProtocol, k)
	}
	n, rest, err := take(p, lengths...)
	if err == nil && packed {
		rest, err = unpack(plain, rest)
	}
	switch {
	case err != nil:
		return err
	case k == kindMemory:
		return vm.Memory(memory.GPA(n[0]), rest)
	case k == kindZero:
		return vm.ZeroMemory(memory.GPA(n[0]), n[1])
	case k == kindDisk:
		return vm.Disk(int(n[0]), n[1], rest)
	default:
		return vm.ZeroDisk(int(n[0]), n[1], n[2])
	}
}
