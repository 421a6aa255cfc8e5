package server

import (
	"slices"
	"sync"

	"ringo/node/terminal"
)

// consoleWriters tracks the clients of each VM's console. At most one is the console writer, so that
// input does not interleave.
type consoleWriters struct {
	mu      sync.Mutex
	viewers map[*terminal.Terminal][]*viewer
}

// viewer is a client that looks at a console.
type viewer struct {
	user     string
	mayWrite bool // its role lets it type
	writing  bool // it is the console writer
	changed  chan struct{}
}

func (t *consoleWriters) join(console *terminal.Terminal, v *viewer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.viewers == nil {
		t.viewers = map[*terminal.Terminal][]*viewer{}
	}
	t.viewers[console] = append(t.viewers[console], v)
}

func (t *consoleWriters) leave(console *terminal.Terminal, v *viewer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.viewers[console] = slices.DeleteFunc(t.viewers[console], func(x *viewer) bool { return x == v })
	if len(t.viewers[console]) == 0 {
		delete(t.viewers, console)
	}
	t.notify(console)
}

// take makes a viewer the console writer, if there is none or with force. It reports whether the
// viewer is the writer afterwards.
func (t *consoleWriters) take(console *terminal.Terminal, v *viewer, force bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	has := t.writer(console)
	if has == v || !v.mayWrite || has != nil && !force {
		return has == v
	}
	if has != nil {
		has.writing = false
	}
	v.writing = true
	t.notify(console)
	return true
}

func (t *consoleWriters) writer(console *terminal.Terminal) *viewer {
	for _, x := range t.viewers[console] {
		if x.writing {
			return x
		}
	}
	return nil
}

// notify wakes all viewers of a console.
func (t *consoleWriters) notify(console *terminal.Terminal) {
	for _, x := range t.viewers[console] {
		select {
		case x.changed <- struct{}{}:
		default: // a wake-up is pending
		}
	}
}

// who reports whether a viewer is the console writer, and otherwise which user is.
func (t *consoleWriters) who(console *terminal.Terminal, v *viewer) (has bool, user string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.writer(console)
	switch {
	case x == v:
		return true, ""
	case x == nil:
		return false, ""
	}
	return false, x.user
}
