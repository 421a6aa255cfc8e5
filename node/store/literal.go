package store

import (
	"bytes"
	"unicode/utf8"
)

// literal encodes a text as a literal block scalar (YAML 1.2.2, section 8.1.2). It keeps the result, and
// encodes the next text only from the first section that differs.
type literal struct {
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
func (l *literal) appendTo(out []byte, key string, text []byte) (_ []byte, unwritten string) {
	if len(bytes.TrimSpace(text)) == 0 || !l.set(text) {
		return out, string(text)
	}
	header, end := ": |2+\n", ""
	if text[len(text)-1] != '\n' {
		header, end = ": |2-\n", "\n"
	}
	out = append(append(out, key...), header...)
	return append(append(out, l.lines...), end...), ""
}

// set brings lines up to date, and reports whether the text fits.
func (l *literal) set(text []byte) bool {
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
