package screen

import "fmt"

// tabs is from one tabulator stop to the next.
const tabs = 8

// control is a C0 control.
func (t *Terminal) control(b byte) {
	c := &t.cursor
	switch b {
	case '\b':
		t.move(c.x-1, c.y)
	case '\t':
		t.move((c.x/tabs+1)*tabs, c.y)
	case '\n', '\v', '\f':
		t.feed()
	case '\r':
		t.move(0, c.y)
	case 0x0e, 0x0f:
		c.shift = int(0x0f - b)
	case 0x18, 0x1a:
		t.parser.state = inText
	case 0x1b:
		t.parser.state = inEscape
	}
}

// choose handles ESC with an intermediate byte. Only the selection of character sets is implemented.
func (t *Terminal) choose(which, set byte) {
	if which == '(' || which == ')' {
		t.cursor.graphics[which-'('] = set == '0'
	}
}

// escape is a function of ESC and one byte.
func (t *Terminal) escape(b byte) {
	c := &t.cursor
	switch b {
	case '7':
		t.saved[t.which()] = *c
	case '8':
		*c = t.saved[t.which()]
	case 'D':
		t.feed()
	case 'E':
		c.x = 0
		t.feed()
	case 'M':
		if c.y == t.top {
			t.scroll(t.top, -1)
		} else {
			t.move(c.x, c.y-1)
		}
	case 'Z':
		t.identify()
	case 'c':
		t.reset()
	}
}

// identify says that this is a VT102.
func (t *Terminal) identify() { t.answer("\x1b[?6c") }

// move puts the cursor somewhere on the screen.
func (t *Terminal) move(x, y int) {
	c := &t.cursor
	c.x, c.y, c.full = max(0, min(x, t.columns-1)), max(0, min(y, t.rows-1)), false
}

// place is move to a line that is counted from the top margin, if that is wanted.
func (t *Terminal) place(x, y int) {
	if t.cursor.inMargin {
		y = min(t.top+y, t.bottom-1)
	}
	t.move(x, y)
}

// function is a function that begins with ESC [.
func (t *Terminal) function(final byte) {
	p, c := &t.parser, &t.cursor
	if p.private != 0 {
		t.privateFunction(final)
		return
	}
	n := p.parameter(0, 1)
	switch final {
	case 'A':
		y := c.y - n
		if c.y >= t.top {
			y = max(y, t.top)
		}
		t.move(c.x, y)
	case 'B', 'e':
		y := c.y + n
		if c.y < t.bottom {
			y = min(y, t.bottom-1)
		}
		t.move(c.x, y)
	case 'C', 'a':
		t.move(c.x+n, c.y)
	case 'D':
		t.move(c.x-n, c.y)
	case 'E':
		t.move(0, c.y+n)
	case 'F':
		t.move(0, c.y-n)
	case 'G', '`':
		t.move(n-1, c.y)
	case 'd':
		t.place(c.x, n-1)
	case 'H', 'f':
		t.place(p.parameter(1, 1)-1, n-1)
	case 'r':
		t.margins(n-1, p.parameter(1, t.rows))
	case 's':
		t.escape('7')
	case 'u':
		t.escape('8')
	case 'm':
		c.pen.set(p.parameters, p.joined)
	case 'h', 'l':
		if n == 4 {
			t.insert = final == 'h'
		}
	case 'n':
		t.report(n)
	case 'c':
		t.identify()
	default:
		t.edit(final, n)
	}
}

// report answers where the cursor is, or that all is well.
func (t *Terminal) report(what int) {
	y := t.cursor.y
	if t.cursor.inMargin {
		y -= t.top
	}
	switch what {
	case 5:
		t.answer("\x1b[0n")
	case 6:
		t.answer(fmt.Sprintf("\x1b[%d;%dR", y+1, t.cursor.x+1))
	}
}

// margins says which lines scroll.
func (t *Terminal) margins(top, bottom int) {
	if bottom = min(bottom, t.rows); top < bottom-1 {
		t.top, t.bottom = top, bottom
		t.place(0, 0)
	}
}

// edit changes what is shown.
func (t *Terminal) edit(final byte, n int) {
	c := &t.cursor
	line := t.lines[c.y]
	rest := line[c.x:]
	n = min(n, max(t.columns, t.rows))
	part := min(n, len(rest))
	switch final {
	case 'J':
		t.eraseScreen(t.parser.parameter(0, 0))
	case 'K':
		t.erase(t.chosen(line, c.x, t.parser.parameter(0, 0)))
	case 'X':
		t.erase(rest[:part])
	case 'P':
		copy(rest, rest[part:])
		t.erase(rest[len(rest)-part:])
	case '@':
		copy(rest[part:], rest)
		t.erase(rest[:part])
	case 'L', 'M':
		if c.y < t.top || c.y >= t.bottom {
			return
		}
		if final == 'L' {
			n = -n
		}
		t.scroll(c.y, n)
		c.x = 0
	case 'S':
		t.scroll(t.top, n)
	case 'T':
		t.scroll(t.top, -n)
	default:
		return
	}
	c.full = false
}

// chosen is what of a line is erased: from the cursor on, up to it, or all.
func (t *Terminal) chosen(line []cell, x, which int) []cell {
	switch which {
	case 0:
		return line[x:]
	case 1:
		return line[:x+1]
	case 2:
		return line
	}
	return nil
}

// eraseScreen is the same for lines, with the cursor's own as chosen says.
func (t *Terminal) eraseScreen(which int) {
	y := t.cursor.y
	for i, l := range t.lines {
		switch {
		case i == y:
			t.erase(t.chosen(l, t.cursor.x, which))
		case which == 2, which == 0 && i > y, which == 1 && i < y:
			t.erase(l)
		}
	}
	if which == 3 {
		t.history, t.back = nil, 0
	}
}

// privateFunction is a function that not every terminal knows.
func (t *Terminal) privateFunction(final byte) {
	p := &t.parser
	switch {
	case p.private == '!' && final == 'p':
		t.softReset()
	case p.private == '?' && (final == 'h' || final == 'l'):
		for _, mode := range p.parameters {
			t.mode(mode, final == 'h')
		}
	}
}

// mode turns a private mode on or off.
func (t *Terminal) mode(n int, on bool) {
	switch n {
	case 1:
		t.keysApart = on
	case 6:
		t.cursor.inMargin = on
		t.place(0, 0)
	case 7:
		t.wrap = on
	case 25:
		t.hidden = !on
	case 47, 1047:
		t.alternate(on)
	case 1049:
		if on {
			t.escape('7')
			t.alternate(true)
			return
		}
		t.alternate(false)
		t.escape('8')
	}
}
