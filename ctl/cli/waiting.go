package cli

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// patience is how long a user waits without a sign of life.
const patience = time.Second

// waitingLine tells a user at a terminal for how long a request has waited for its answer. It leaves no trace: the
// line is erased when the last request ends, and before any other output. Any goroutine may use it.
type waitingLine struct {
	terminal io.Writer

	mu      sync.Mutex
	waiting int       // requests
	since   time.Time // of the first of them
	timer   *time.Timer
	drawn   bool
	inLine  bool // other output has begun a line, such as a prompt or a progress bar
}

// begin counts a request until end is called.
func (l *waitingLine) begin() (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting++
	if l.waiting == 1 {
		l.since = time.Now()
		l.timer = time.AfterFunc(patience, l.draw)
	}
	return l.end
}

func (l *waitingLine) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting--
	if l.waiting == 0 {
		l.timer.Stop()
		l.erase()
	}
}

func (l *waitingLine) draw() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting == 0 {
		return
	}
	l.timer.Reset(time.Second)
	if !l.inLine {
		fmt.Fprintf(l.terminal, "\rwaiting for the node: %v\x1b[K", time.Since(l.since).Round(time.Second))
		l.drawn = true
	}
}

// erase needs mu.
func (l *waitingLine) erase() {
	if l.drawn {
		fmt.Fprint(l.terminal, "\r\x1b[K")
		l.drawn = false
	}
}

// write makes way for other output to the terminal. l may be nil.
func (l *waitingLine) write(to io.Writer, p []byte) (int, error) {
	if l == nil || len(p) == 0 {
		return to.Write(p)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.erase()
	l.inLine = p[len(p)-1] != '\n'
	return to.Write(p)
}
