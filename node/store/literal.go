package store

import (
	"bytes"
	"slices"
	"unicode/utf8"
)

// pieces is a text that is cut at the ends of lines. No piece is empty, unless it is the only one. A change of one VM
// shares the long piece with the text before it.
type pieces [][]byte

func (p pieces) size() (n int) {
	for _, piece := range p {
		n += len(piece)
	}
	return n
}

func (p pieces) isBlank() bool {
	return !slices.ContainsFunc(p, func(piece []byte) bool { return len(bytes.TrimSpace(piece)) > 0 })
}

// literal encodes a text as a literal block scalar (YAML 1.2.2, section 8.1.2). It keeps the result for the next text.
type literal struct{ pieces []indented }

// indented is the encoded form of one piece. The next piece in its place is encoded only from the first section that
// differs.
type indented struct {
	text     []byte // the last one
	lines    []byte // of its sections, indented
	sections []sectionEnd
}

// sectionEnd has offsets in text and lines.
type sectionEnd struct{ text, lines int }

// sectionSize is rounded up to whole lines.
const sectionSize = 2048

// appendTo appends a key and its text, which must not change afterwards. A text that a literal scalar cannot hold is
// returned instead.
func (l *literal) appendTo(out []byte, key string, text pieces) (_ []byte, unwritten string) {
	if text.isBlank() || !l.set(text) {
		return out, string(slices.Concat(text...))
	}
	header, end := ": |2+\n", ""
	if !bytes.HasSuffix(text[len(text)-1], []byte("\n")) {
		header, end = ": |2-\n", "\n"
	}
	out = append(append(out, key...), header...)
	for i := range text {
		out = append(out, l.pieces[i].lines...)
	}
	return append(out, end...), ""
}

// set encodes the pieces, and reports whether they all fit.
func (l *literal) set(text pieces) bool {
	for i, piece := range text {
		if i == len(l.pieces) {
			l.pieces = append(l.pieces, indented{})
		}
		if !l.pieces[i].set(piece) {
			return false
		}
	}
	return true
}

// set brings lines up to date, and reports whether the text fits.
func (l *indented) set(text []byte) bool {
	var at sectionEnd
	kept := 0
	for _, end := range l.sections {
		if !bytes.HasPrefix(text[at.text:], l.text[at.text:end.text]) {
			break
		}
		at, kept = end, kept+1
	}
	l.text, l.lines, l.sections = text, l.lines[:at.lines], l.sections[:kept]
	if !fitsLiteral(text[at.text:]) {
		return false
	}
	done := at.text
	for line := range bytes.Lines(text[done:]) {
		if line[0] != '\n' {
			l.lines = append(l.lines, ' ', ' ')
		}
		l.lines, done = append(l.lines, line...), done+len(line)
		if done-at.text >= sectionSize && text[done-1] == '\n' {
			at = sectionEnd{done, len(l.lines)}
			l.sections = append(l.sections, at)
		}
	}
	return true
}

// fitsLiteral reports whether a text has only printable characters, and no line break but \n.
func fitsLiteral(text []byte) bool {
	for i := 0; i < len(text); i++ {
		if c := text[i]; c-' ' <= '~'-' ' || c == '\n' || c == '\t' {
			continue
		}
		r, size := utf8.DecodeRune(text[i:])
		if r < 0xA0 || r == 0x2028 || r == 0x2029 || r == 0xFEFF || r >= utf8.RuneError && r <= 0xFFFF {
			return false
		}
		i += size - 1
	}
	return true
}
