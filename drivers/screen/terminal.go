package screen

import (
	"slices"
	"sync"
)

// maxHistory is how many lines that have left the top can be shown again.
const maxHistory = 1000

// Terminal is a part of the screen on which programs write that know a VT220 or an xterm.
// What it does not know changes nothing. Any number of goroutines may use it.
type Terminal struct {
	mu            sync.Mutex
	columns, rows int
	lines         [][]cell
	main          [][]cell // the lines, while a program has the alternate screen
	history       [][]cell // without blanks at their ends
	back          int      // how many lines of the history are shown

	cursor      cursor
	saved       [2]cursor // of main and alternate screen
	top, bottom int       // the lines that scroll: bottom is the first that does not
	insert      bool
	wrap        bool // at the end of lines
	hidden      bool // the cursor
	keysApart   bool // arrows send ESC O, not ESC [
	parser      parser

	answers chan string
	changed chan struct{}
}

// cursor is what ESC 7 saves.
type cursor struct {
	x, y     int
	full     bool // the line is: the next character begins another
	inMargin bool // lines are counted from the top of those that scroll
	pen      pen
	graphics [2]bool // the character sets G0 and G1 are lines, not text
	shift    int     // which of them is used
}

// NewTerminal makes one of so many characters and lines.
func NewTerminal(columns, rows int) *Terminal {
	t := &Terminal{
		columns: max(columns, 2), rows: max(rows, 2),
		answers: make(chan string, 16), changed: make(chan struct{}, 1),
	}
	t.reset()
	return t
}

// reset is what a terminal is when it is turned on.
func (t *Terminal) reset() {
	t.cursor, t.saved = cursor{}, [2]cursor{}
	t.main, t.lines = nil, t.blanks()
	t.softReset()
}

// softReset leaves what is shown.
func (t *Terminal) softReset() {
	t.top, t.bottom = 0, t.rows
	t.insert = false
	t.wrap = true
	t.hidden = false
	t.keysApart = false
	t.cursor = cursor{x: t.cursor.x, y: t.cursor.y}
}

// blanks is an empty screen in the colour of the pen.
func (t *Terminal) blanks() [][]cell {
	lines := make([][]cell, t.rows)
	for i := range lines {
		lines[i] = make([]cell, t.columns)
		t.erase(lines[i])
	}
	return lines
}

func (t *Terminal) erase(cells []cell) {
	for i := range cells {
		cells[i] = cell{' ', t.cursor.pen.blank()}
	}
}

// Write implements io.Writer. It never waits, and gives no error.
func (t *Terminal) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, b := range p {
		t.take(b)
	}
	t.tell()
	return len(p), nil
}

func (t *Terminal) tell() {
	select {
	case t.changed <- struct{}{}:
	default:
	}
}

// Changed fires after the picture has changed.
func (t *Terminal) Changed() <-chan struct{} { return t.changed }

// Answers returns what programs ask the terminal for: they read it as if it was typed.
func (t *Terminal) Answers() <-chan string { return t.answers }

func (t *Terminal) answer(s string) {
	select {
	case t.answers <- s:
	default: // nobody listens
	}
}

// Key translates what a key sends in the normal mode. Shift with Page Up or Page Down moves
// through the history and sends nothing.
func (t *Terminal) Key(s string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch s {
	case "\x1b[5;2~":
		t.lookBack(t.back + t.rows/2)
		return ""
	case "\x1b[6;2~":
		t.lookBack(t.back - t.rows/2)
		return ""
	}
	t.lookBack(0)
	if t.keysApart && len(s) == 3 && s[:2] == "\x1b[" {
		return "\x1bO" + s[2:]
	}
	return s
}

func (t *Terminal) lookBack(lines int) {
	if lines = max(0, min(lines, len(t.history))); lines != t.back {
		t.back = lines
		t.tell()
	}
}

// picture copies what is to be seen, line by line.
func (t *Terminal) picture() []cell {
	t.mu.Lock()
	defer t.mu.Unlock()
	cells := make([]cell, t.columns*t.rows)
	for y := range t.rows {
		to, from := cells[y*t.columns:][:t.columns], []cell(nil)
		if at := y - t.back; at < 0 {
			from = t.history[len(t.history)+at]
		} else {
			from = t.lines[at]
		}
		for i := copy(to, from); i < len(to); i++ {
			to[i] = cell{ch: ' '}
		}
	}
	if y := t.cursor.y + t.back; !t.hidden && y < t.rows {
		c := &cells[y*t.columns+t.cursor.x]
		c.style = c.style.reversed()
	}
	return cells
}

// put shows a character at the cursor.
func (t *Terminal) put(ch rune) {
	c := &t.cursor
	if c.full && t.wrap {
		c.x = 0
		t.feed()
	}
	c.full = false
	line := t.lines[c.y]
	if t.insert {
		copy(line[c.x+1:], line[c.x:])
	}
	line[c.x] = cell{ch, c.pen.style()}
	c.x++
	if c.x == t.columns {
		c.x, c.full = t.columns-1, true
	}
}

// feed goes to the next line, and scrolls at the end.
func (t *Terminal) feed() {
	switch {
	case t.cursor.y == t.bottom-1:
		t.scroll(t.top, 1)
	case t.cursor.y < t.rows-1:
		t.cursor.y++
	}
	t.cursor.full = false
}

// scroll moves the lines from one on up to the bottom margin n up, or down if it is negative.
func (t *Terminal) scroll(from, n int) {
	part := t.lines[from:t.bottom]
	n = max(-len(part), min(n, len(part)))
	gone := part[:max(n, 0)]
	if n < 0 {
		gone = part[len(part)+n:]
	} else if from == 0 && t.main == nil {
		t.keep(gone)
	}
	gone = slices.Clone(gone)
	if n > 0 {
		copy(part, part[n:])
		copy(part[len(part)-n:], gone)
	} else {
		copy(part[-n:], part)
		copy(part, gone)
	}
	for _, l := range gone {
		t.erase(l)
	}
}

// keep adds lines to the history.
func (t *Terminal) keep(lines [][]cell) {
	for _, l := range lines {
		n := len(l)
		for n > 0 && l[n-1] == (cell{ch: ' '}) {
			n--
		}
		t.history = append(t.history, slices.Clone(l[:n]))
		if t.back > 0 {
			t.back++ // the same lines stay in sight
		}
	}
	if n := len(t.history) - maxHistory; n > 0 {
		t.history = slices.Delete(t.history, 0, n)
	}
	t.back = min(t.back, len(t.history))
}

// alternate turns to the screen for programs that want all of it, or back.
func (t *Terminal) alternate(on bool) {
	if on == (t.main != nil) {
		return
	}
	if !on {
		t.lines, t.main = t.main, nil
		return
	}
	t.main, t.lines = t.lines, t.blanks()
}

// which is the number of the screen in use.
func (t *Terminal) which() int {
	if t.main != nil {
		return 1
	}
	return 0
}
