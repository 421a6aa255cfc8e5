package tty

import "unicode/utf8"

// maxFunction bounds a control function that is not complete. Terminals take
// longer ones too, but no program sends them; such a one goes.
const maxFunction = 128

// Filter takes control functions out of a guest's output before it goes to
// the terminal. It has two measures:
//
//   - What is old was printed when nobody looked, or by a guest that is gone.
//     Only text and what edits its line or colours it is left.
//   - What a guest prints while it has the terminal goes through, but for what
//     would take the terminal away from Ringo (functions.go).
//
// A function may be spread over calls.
type Filter struct {
	state   filterState
	held    []byte // the character or function that is not complete
	need    int    // continuation bytes that the character lacks
	drop    bool   // the string that is under way goes
	out     []byte
	touched touched
}

type filterState uint8

const (
	inText filterState = iota
	inCharacter
	inEscape   // after ESC
	inSequence // after CSI
	inHead     // after DCS, up to its final byte
	inString   // up to ST
	inEnd      // after ESC in a string
)

// C0 controls.
const (
	enq = 0x05
	BEL = 0x07
	so  = 0x0E
	dc3 = 0x13
	can = 0x18
	sub = 0x1A
	ESC = 0x1B
)

// The range of 8-bit controls (C1). Each is ESC and its value less C1ToEscape.
const (
	C1First    = 0x80
	ST         = 0x9C
	C1Last     = 0x9F
	C1ToEscape = 0x40
)

// Pass returns what of p may go to the terminal. It is good until the next call.
func (f *Filter) Pass(p []byte, old bool) []byte {
	f.out = f.out[:0]
	for _, b := range p {
		f.take(b, old)
	}
	return f.out
}

// Restore returns the functions that undo what the output has changed of the terminal.
func (f *Filter) Restore() string { return f.touched.restore() }

// Cut forgets what is not complete: bytes after it are missing.
func (f *Filter) Cut() { f.state, f.held = inText, f.held[:0] }

func (f *Filter) take(b byte, old bool) {
	if f.state == inCharacter {
		if f.continues(b, old) {
			return
		}
		f.character(old) // as far as it has come; b is something new
	}
	if f.state >= inString {
		f.stringByte(b, old)
		return
	}
	if b >= C1First {
		f.Cut() // ends a function
	}
	switch {
	case b == ESC:
		f.held, f.state = append(f.held[:0], b), inEscape
	case b < ' ' || b == 0x7F:
		f.control(b, old) // terminals obey it inside of a function too
	case f.state == inText:
		f.text(b, old)
	default:
		f.function(b, old)
	}
}

// control is a C0 control.
func (f *Filter) control(b byte, old bool) {
	switch {
	case b == can, b == sub:
		f.Cut()
		if !old {
			f.out = append(f.out, b)
		}
	case old && isLayout(b), !old && b != enq && b != dc3:
		f.touched.functions = f.touched.functions || b == so
		f.out = append(f.out, b)
	}
}

// isLayout says whether a C0 control only places text.
func isLayout(b byte) bool { return b == '\b' || b == '\t' || b == '\n' || b == '\r' }

// text is a byte outside of functions.
func (f *Filter) text(b byte, old bool) {
	switch {
	case b >= C1First && b <= C1Last:
		f.held = append(f.held[:0], b)
		f.introduce(b-C1ToEscape, old)
	case Continuations(b) > 0:
		f.held, f.state, f.need = append(f.held[:0], b), inCharacter, Continuations(b)
	case old && b > C1Last:
		f.out = append(f.out, '?')
	default:
		f.out = append(f.out, b)
	}
}

// Continuations is how many bytes follow the first one of a UTF-8 character.
func Continuations(b byte) int {
	switch {
	case b >= 0xF0 && b <= 0xF4:
		return 3
	case b >= 0xE0 && b < 0xF0:
		return 2
	case b >= 0xC2 && b < 0xE0:
		return 1
	}
	return 0
}

// continues takes a byte of a UTF-8 character; false if it is none.
func (f *Filter) continues(b byte, old bool) bool {
	if b&0xC0 != 0x80 {
		return false
	}
	f.held = append(f.held, b)
	f.need--
	if f.need > 0 {
		return true
	}
	if f.held[0] == 0xC2 && b <= C1Last {
		f.introduce(b-C1ToEscape, old)
		return true
	}
	f.character(old)
	return true
}

// character ends a UTF-8 character. In old output it must be a whole one.
func (f *Filter) character(old bool) {
	if old && !utf8.Valid(f.held) {
		f.out = append(f.out, '?')
	} else {
		f.out = append(f.out, f.held...)
	}
	f.Cut()
}

// function is a byte after ESC, CSI or DCS.
func (f *Filter) function(b byte, old bool) {
	if len(f.held) < maxFunction {
		f.held = append(f.held, b)
	}
	const intermediates, parameters, finals = ' ', '0', '@'
	switch {
	case f.state == inEscape && b >= parameters && len(f.held) == 2:
		f.introduce(b, old)
	case f.state == inEscape && b >= parameters, f.state == inSequence && b >= finals:
		f.end(old)
	case f.state == inHead && b >= finals:
		f.begin(old)
	}
}

// introduce is what ESC b, or the 8-bit control for it, begins.
func (f *Filter) introduce(b byte, old bool) {
	switch b {
	case '[':
		f.state = inSequence
	case 'P':
		f.state = inHead
	case ']', 'X', '^', '_':
		f.begin(old)
	default:
		f.end(old)
	}
}

// end is the end of a function that is no string.
func (f *Filter) end(old bool) {
	fn := parse(f.held)
	if len(f.held) < maxFunction && (old && f.held[0] == ESC && fn.edits() || !old && !fn.captures()) {
		f.out = append(f.out, f.held...)
		f.touched.note(&fn)
	}
	f.Cut()
}

// begin is the start of a string's text.
func (f *Filter) begin(old bool) {
	fn := parse(f.held)
	f.drop = old || len(f.held) == maxFunction || fn.captures()
	if !f.drop {
		f.out = append(f.out, f.held...)
		f.touched.functions, f.touched.strings = true, true
	}
	f.state = inString
}

// stringByte is a byte of a string. One that goes ends with its line too, so
// that a crash in the middle of it does not hide what follows.
func (f *Filter) stringByte(b byte, old bool) {
	if f.state == inEnd && b != '\\' { // something else begins
		f.Cut()
		f.take(ESC, old)
		f.take(b, old)
		return
	}
	if b == ESC {
		f.state = inEnd
		return
	}
	switch {
	case f.drop && b == '\n', !f.drop && b != enq && b != dc3:
		if f.state == inEnd {
			f.out = append(f.out, ESC)
		}
		f.out = append(f.out, b)
	}
	if f.state == inEnd || b == BEL || b == can || b == sub || f.drop && b == '\n' || !f.drop && b == ST {
		f.Cut()
	}
}
