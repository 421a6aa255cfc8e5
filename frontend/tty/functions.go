package tty

import (
	"bytes"
	"strconv"
	"strings"
)

// function is a control function that is complete, or the head of a string.
type function struct {
	kind       byte   // the byte after ESC: '[' is CSI, 'P' DCS, ']' OSC
	private    byte   // one of < = > ? before the parameters, or 0
	parameters string // digits, ; and :
	// final is the last byte with the intermediate ones before it.
	final string
}

// parse takes a function apart. It begins with ESC, with an 8-bit control, or
// with that as a UTF-8 character.
func parse(p []byte) function {
	var f function
	switch {
	case p[0] < C1First:
		f.kind, p = p[1], p[2:]
	case p[0] > C1Last:
		f.kind, p = p[1]-C1ToEscape, p[2:]
	default:
		f.kind, p = p[0]-C1ToEscape, p[1:]
	}
	if len(p) > 0 && p[0] >= '<' && p[0] <= '?' {
		f.private, p = p[0], p[1:]
	}
	n := len(p) - len(bytes.TrimLeft(p, "0123456789:;"))
	f.parameters, f.final = string(p[:n]), string(p[n:])
	return f
}

// edits says whether a function does no more than change the line that the
// cursor is in, or colours: ICH, CUF, CUB, CHA, EL, DCH, ECH and SGR. None of
// them makes a terminal answer, and none outlasts SGR 0.
func (f *function) edits() bool {
	return f.kind == '[' && f.private == 0 && len(f.final) == 1 && strings.Contains("@CDGKPXm", f.final)
}

// captures says whether a function would leave the administrator without his
// keys: the escape key must reach Ringo as the byte that it is, and no key may
// type what a guest has chosen.
func (f *function) captures() bool {
	switch f.kind {
	case '`': // DMI: no manual input
		return true
	case 'P': // DECUDK, DECPFK, DECPAK: programmed keys
		return f.final == "|" || f.final == `"x` || f.final == `"y`
	case '[':
	default:
		return false
	}
	switch f.final {
	case "h":
		return f.sets(0, 2) || // KAM: the keyboard is locked
			f.sets('?', 38) || // DECTEK: another terminal, with no way back by CSI
			f.sets('?', 9001) // keys as records of Windows
	case "m", "f":
		return f.private == '>' // XTMODKEYS, XTFMTKEYS: Ctrl-] as a sequence
	case "u":
		return f.private == '<' || f.private == '=' || f.private == '>' // the same in kitty's way
	}
	return false
}

// sets says whether the function is about a mode.
func (f *function) sets(private byte, mode int) bool {
	if f.private != private {
		return false
	}
	for p := range strings.SplitSeq(f.parameters, ";") {
		p, _, _ = strings.Cut(p, ":")
		if n, err := strconv.Atoi(p); err == nil && n == mode {
			return true
		}
	}
	return false
}

// touched is what a guest may have changed of the terminal.
type touched struct{ colours, functions, strings bool }

func (t *touched) note(f *function) {
	if f.edits() {
		t.colours = t.colours || f.final == "m"
	} else {
		t.functions = true
	}
}

// restore returns the sequences that undo it, and forgets it.
func (t *touched) restore() string {
	was := *t
	*t = touched{}
	switch {
	case was.strings:
		return RestoreFunctions + restoreStrings
	case was.functions:
		return RestoreFunctions
	case was.colours:
		return "\x1b[m"
	}
	return ""
}

const (
	// Abort ends a function or string that is not complete. Terminals that do
	// not take CAN for that take ST.
	Abort = "\x18\x1b\\"
	// RestoreFunctions leaves the terminal as a prompt needs it, with the cursor
	// where it is.
	RestoreFunctions = Abort +
		"\x1b<" + // from VT52 back to ANSI
		"\x1b[4i" + // the screen, not the printer
		"\x1b7\x1b[?1049l" + // the ordinary screen; DECSC, since this moves the cursor to what was saved
		"\x1b7\x1b[?69l\x1b[r\x1b8" + // no margins
		"\x1b[!p" + // DECSTR: what a soft reset covers
		"\x1b[4;20l\x1b[12h" + // no inserting, no line feed after Return, no echo of its own
		"\x1b[?1;5;9;66;1000;1001;1002;1003l" + // cursor keys, no reverse screen; no reports of the mouse,
		"\x1b[?1004;1005;1006;1015;1016;2004;2026;2031;2048l" + // of focus, of pasting, colours or size
		"\x1b[?7;25h" + // wrapping, a cursor
		"\x1b>\x1b(B\x1b)B\x0f" + // the keypad's digits, ASCII
		"\x1b[m"
	// restoreStrings takes back colours and title that were set by OSC.
	restoreStrings = "\x1b]104\a\x1b]110\a\x1b]111\a\x1b]112\a\x1b]2;Ringo\a"
)
