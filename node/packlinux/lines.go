package packlinux

import "sync"

// MaxLine is the length at which a line of the console is cut off.
const MaxLine = 200

// Lines splits a VM's serial output into lines of printable ASCII, and drops the empty ones. Any goroutine may use it.
type Lines struct {
	mu   sync.Mutex
	line []byte
}

// Split adds output, and calls each with the lines that it completes. No two such calls overlap.
func (l *Lines) Split(output []byte, each func(line string)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range output {
		switch {
		case b == '\n':
			if len(l.line) > 0 {
				each(string(l.line))
			}
			l.line = l.line[:0]
		case b == '\r' || len(l.line) == MaxLine:
		case b < ' ' || b > '~':
			l.line = append(l.line, '?')
		default:
			l.line = append(l.line, b)
		}
	}
}
