package screen

import "unicode/utf8"

// Bounds of a control function; what is beyond them is left out.
const (
	maxParameters = 16
	maxParameter  = 9999
)

type parseState uint8

const (
	inText     parseState = iota
	inEscape              // after ESC
	inSet                 // after ESC and an intermediate byte such as (, which is in private
	inSequence            // after ESC [
	inString              // of OSC, DCS, SOS, PM or APC: nothing of it is shown
)

// parser puts bytes together to characters and control functions.
type parser struct {
	state      parseState
	character  []byte // UTF-8 that is not complete
	private    byte   // a byte before the final one that is no number
	parameters []int
	joined     bool // with : the parameters belong together
}

// take takes a byte.
func (t *Terminal) take(b byte) {
	p := &t.parser
	switch {
	case p.state == inString:
		switch b {
		case '\a', 0x18, 0x1a:
			p.state = inText
		case 0x1b: // with \ behind it, which does nothing by itself
			p.state = inEscape
		}
	case b < ' ' || b == 0x7f:
		t.broken()
		t.control(b)
	case p.state == inText:
		t.text(b)
	case b >= 0x80:
		p.state = inText // no function has such bytes
		t.text(b)
	case p.state == inEscape:
		t.escaped(b)
	case p.state == inSet:
		p.state = inText
		t.choose(p.private, b)
	default:
		t.sequence(b)
	}
}

// text is a byte outside of functions.
func (t *Terminal) text(b byte) {
	p := &t.parser
	if len(p.character) == 0 && b < 0x80 {
		t.show(rune(b))
		return
	}
	if b&0xc0 != 0x80 {
		t.broken()
	}
	p.character = append(p.character, b)
	if !utf8.FullRune(p.character) {
		return
	}
	r, n := utf8.DecodeRune(p.character)
	rest := p.character[n:]
	p.character = nil
	if r < 0x80 || r >= 0xa0 { // else it is a control
		t.show(r)
	}
	for _, b := range rest {
		t.text(b)
	}
}

// broken ends a character whose other bytes do not come.
func (t *Terminal) broken() {
	if len(t.parser.character) > 0 {
		t.parser.character = nil
		t.show(utf8.RuneError)
	}
}

// show is put with the character set in use.
func (t *Terminal) show(r rune) {
	if t.cursor.graphics[t.cursor.shift] && r >= '_' && r <= '~' {
		r = lineSet[r-'_']
	}
	t.put(r)
}

// lineSet is the character set "special graphics" from _ on.
var lineSet = []rune(" ◆▒␉␌␍␊°±␤␋┘┐┌└┼⎺⎻─⎼⎽├┤┴┬│≤≥π≠£·")

// escaped is the byte after ESC.
func (t *Terminal) escaped(b byte) {
	p := &t.parser
	p.state = inText
	switch {
	case b == '[':
		p.state = inSequence
		p.private = 0
		p.parameters = p.parameters[:0]
		p.joined = false
	case b == ']' || b == 'P' || b == 'X' || b == '^' || b == '_':
		p.state = inString
	case b < '0':
		p.state, p.private = inSet, b
	default:
		t.escape(b)
	}
}

// sequence is a byte after ESC [.
func (t *Terminal) sequence(b byte) {
	p := &t.parser
	n := len(p.parameters)
	switch {
	case b >= '0' && b <= '9':
		if n == 0 {
			p.parameters, n = append(p.parameters, 0), 1
		}
		last := &p.parameters[n-1]
		*last = min(10**last+int(b-'0'), maxParameter)
	case b == ';' || b == ':':
		p.joined = p.joined || b == ':'
		if n == 0 {
			p.parameters, n = append(p.parameters, 0), 1
		}
		if n < maxParameters {
			p.parameters = append(p.parameters, 0)
		}
	case b < '@':
		p.private = b
	default:
		p.state = inText
		t.function(b)
	}
}

// parameter returns a number, or what it is if it is 0 or absent.
func (p *parser) parameter(i, otherwise int) int {
	if i < len(p.parameters) && p.parameters[i] != 0 {
		return p.parameters[i]
	}
	return otherwise
}
