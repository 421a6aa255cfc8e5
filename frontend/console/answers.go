package console

import (
	"time"

	"ringo/frontend/tty"
)

const (
	// keyGap is the least time between two human key presses; the bytes of one control sequence
	// arrive faster.
	keyGap = 50 * time.Millisecond
	// answerGap is longer than any pause within a terminal's reply.
	answerGap = 300 * time.Millisecond
)

// answers filters terminal replies (DCS, OSC, SOS, PM and APC strings) out of the input. A guest
// can choose their text, Return included, and they may arrive after it has been detached. Replies
// that are control sequences have no text; the keyboard ignores them.
type answers struct {
	state answerState
	need  int  // continuation bytes that a character still lacks
	lead  byte // what the string began with: ESC, 0xC2 in UTF-8, or 0 for an 8-bit control
	bell  bool // BEL ends the string too
	prev  byte
	last  time.Time
	got   []byte
}

type answerState uint8

const (
	noAnswer     answerState = iota
	answerEscape             // after ESC
	answerUTF8               // after 0xC2, which begins controls in UTF-8
	answerText               // in a string
)

// follow tracks input that goes to a guest, without filtering it.
func (a *answers) follow(p []byte, now time.Time) {
	silence := now.Sub(a.last)
	if silence >= answerGap || silence >= keyGap && a.state == answerEscape {
		a.state = noAnswer // ESC was a key, or the string none
	}
	a.take(p, now)
}

// drop removes replies from input for Ringo, and expands 8-bit controls to their sequences. An
// unterminated reply ends at a control character that follows a pause, which counts as Ctrl-C.
func (a *answers) drop(p []byte, now time.Time) []byte {
	stuck := a.state == answerText && now.Sub(a.last) >= answerGap
	if stuck && len(p) > 0 && p[0] < ' ' && p[0] != tty.ESC {
		a.state = noAnswer
		return append([]byte{byte(keyCtrlC)}, a.take(p[1:], now)...)
	}
	return a.take(p, now)
}

func (a *answers) take(p []byte, now time.Time) []byte {
	a.last, a.got = now, a.got[:0]
	for _, b := range p {
		a.byte(b)
		a.prev = b
	}
	return a.got
}

func (a *answers) byte(b byte) {
	was := a.state
	if was != answerText {
		a.state = noAnswer
	}
	switch {
	case was == answerText:
		if a.ends(b) {
			a.state = noAnswer
		}
	case was == answerEscape:
		a.introduce(tty.ESC, b)
	case was == answerUTF8 && b >= tty.C1First && b <= tty.C1Last:
		a.introduce(0xC2, b-tty.C1ToEscape)
	case was == answerUTF8:
		a.got = append(a.got, 0xC2)
		a.byte(b)
	case a.need > 0 && b&0xC0 == 0x80:
		a.need--
		a.got = append(a.got, b)
	default:
		a.text(b)
	}
}

// text is a byte outside of controls.
func (a *answers) text(b byte) {
	a.need = tty.Continuations(b)
	switch {
	case b == tty.ESC:
		a.state = answerEscape
	case b == 0xC2:
		a.state = answerUTF8
	case b >= tty.C1First && b <= tty.C1Last:
		a.introduce(0, b-tty.C1ToEscape)
	default:
		a.got = append(a.got, b)
	}
}

// introduce handles ESC b, or the equivalent 8-bit control.
func (a *answers) introduce(lead, b byte) {
	a.need = 0
	switch b {
	case 'P', ']', 'X', '^', '_':
		a.state, a.lead, a.bell = answerText, lead, b == ']'
	case tty.ESC:
		a.state = answerEscape
	default:
		a.got = append(a.got, tty.ESC, b)
	}
}

// ends reports whether a byte of a string is its last one.
func (a *answers) ends(b byte) bool {
	switch {
	case b == tty.BEL:
		return a.bell
	case b == '\\':
		return a.prev == tty.ESC
	case b == tty.ST:
		return a.lead == 0 || a.lead == 0xC2 && a.prev == 0xC2
	}
	return false
}
