package server

import (
	"slices"
	"sync"
)

// consoleWriters tracks the clients of each VM's console. At most one is the console writer, so that
// input does not interleave.
type consoleWriters struct {
	mu      sync.Mutex
	viewers map[string][]*viewer // of each VM's console
}

// viewer is a client that looks at a console.
type viewer struct {
	user     string
	mayWrite bool // its role lets it type
	writing  bool // it is the console writer
	changed  chan struct{}
}

func (t *consoleWriters) join(vm string, v *viewer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.viewers == nil {
		t.viewers = map[string][]*viewer{}
	}
	t.viewers[vm] = append(t.viewers[vm], v)
}

func (t *consoleWriters) leave(vm string, v *viewer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.viewers[vm] = slices.DeleteFunc(t.viewers[vm], func(x *viewer) bool { return x == v })
	if len(t.viewers[vm]) == 0 {
		delete(t.viewers, vm)
	}
	t.notify(vm)
}

// take makes a viewer the console writer, if there is none or with force. It reports whether the
// viewer is the writer afterwards.
func (t *consoleWriters) take(vm string, v *viewer, force bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	has := t.writer(vm)
	if has == v || !v.mayWrite || has != nil && !force {
		return has == v
	}
	if has != nil {
		has.writing = false
	}
	v.writing = true
	t.notify(vm)
	return true
}

func (t *consoleWriters) writer(vm string) *viewer {
	for _, x := range t.viewers[vm] {
		if x.writing {
			return x
		}
	}
	return nil
}

// notify wakes all viewers of a console.
func (t *consoleWriters) notify(vm string) {
	for _, x := range t.viewers[vm] {
		select {
		case x.changed <- struct{}{}:
		default: // a wake-up is pending
		}
	}
}

// who reports whether a viewer is the console writer, and otherwise which user is.
func (t *consoleWriters) who(vm string, v *viewer) (has bool, user string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.writer(vm)
	switch {
	case x == v:
		return true, ""
	case x == nil:
		return false, ""
	}
	return false, x.user
}
