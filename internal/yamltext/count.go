package yamltext

import (
	"bytes"
	"encoding/binary"
	"strings"
	"unicode/utf16"

	"ringo/internal/limits"
)

// Count returns an upper bound of the values that Parse makes of a text under the same limit, or a
// number above that.
func Count(text []byte, most int) int { return scan(text, most).count() }

// scanner splits a text into tokens as the library does, and only counts them. It need not find
// errors: the parser stops at the first, and up to there both agree. Where the two might differ, each
// remaining byte counts as a value. FuzzCount compares them.
type scanner struct {
	text            []byte
	at              int
	line, lineStart int

	indents    []int  // columns of the open block collections, after -1
	brackets   []byte // of the open flow collections
	keyAllowed bool   // a key of a block mapping may start here
	keyStart   int    // offset of the last token that may start one
	last       byte   // the last token, if it was an indicator

	most       int  // values
	cut        bool // text ends with the line at which the count gave up
	values     int
	tokens     int // the parser may queue them all before it finds that they make no value
	directives int // bytes; a %TAG prefix is copied into each node that uses it
}

const byteOrderMark = "\uFEFF"

func scan(text []byte, most int) *scanner {
	s := &scanner{
		text: asUTF8(text), line: 1, indents: []int{-1}, keyAllowed: true, keyStart: -1, values: 1, most: most,
	}
	for s.skipSpace(); s.more() && s.count() <= most && !s.tooDeep(); s.skipSpace() {
		s.token()
	}
	return s
}

// asUTF8 returns a text without its byte order mark, in the encoding to which the library converts it.
func asUTF8(text []byte) []byte {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(text, []byte("\xff\xfe")):
		order = binary.LittleEndian
	case bytes.HasPrefix(text, []byte("\xfe\xff")):
		order = binary.BigEndian
	default:
		return bytes.TrimPrefix(text, []byte(byteOrderMark))
	}
	units := make([]uint16, len(text)/2-1)
	for i := range units {
		units[i] = order.Uint16(text[2+2*i:])
	}
	return []byte(string(utf16.Decode(units)))
}

func (s *scanner) tooDeep() bool { return max(len(s.indents)-1, len(s.brackets)) > limits.YAMLDepth }

func (s *scanner) count() int   { return max(s.values, s.tokens/2) }
func (s *scanner) more() bool   { return s.at < len(s.text) }
func (s *scanner) column() int  { return s.at - s.lineStart }
func (s *scanner) indent() int  { return s.indents[len(s.indents)-1] }
func (s *scanner) inFlow() bool { return len(s.brackets) > 0 }

func (s *scanner) has(prefix string) bool {
	return len(s.text)-s.at >= len(prefix) && string(s.text[s.at:s.at+len(prefix)]) == prefix
}

// is reports whether the byte at an offset is one of a set.
func (s *scanner) is(at int, set string) bool {
	return at < len(s.text) && strings.IndexByte(set, s.text[at]) >= 0
}

// lineBreak returns the length of the line break at an offset, or 0.
func (s *scanner) lineBreak(at int) int {
	if s.is(at, "\n\r\xc2\xe2") {
		for _, b := range [...]string{"\n", "\r\n", "\r", "\u0085", "\u2028", "\u2029"} {
			if len(s.text)-at >= len(b) && string(s.text[at:at+len(b)]) == b {
				return len(b)
			}
		}
	}
	return 0
}

// blank reports whether white space or the end of the text is at an offset.
func (s *scanner) blank(at int) bool {
	return at >= len(s.text) || s.is(at, " \t") || s.lineBreak(at) > 0
}

// advance passes over a byte or a line break.
func (s *scanner) advance() {
	n := s.lineBreak(s.at)
	s.at += max(n, 1)
	if n > 0 {
		s.line, s.lineStart = s.line+1, s.at
	}
}

func (s *scanner) skipToLineEnd() {
	for s.more() && s.lineBreak(s.at) == 0 {
		s.at++
	}
}

func (s *scanner) skipBlanks() {
	line := s.line
	for s.more() && s.blank(s.at) {
		s.advance()
	}
	s.keyAllowed = s.keyAllowed || s.line > line
}

// skipSpace passes over white space and comments.
func (s *scanner) skipSpace() {
	for s.skipBlanks(); s.has("#"); s.skipBlanks() {
		s.tokens++
		s.skipToLineEnd()
	}
}

func (s *scanner) atDocumentMarker() bool {
	return s.column() == 0 && (s.has("---") || s.has("...")) && s.blank(s.at+3)
}

// giveUp ends the exact count, mostly at a mistake. If the worst case of the rest exceeds the limit, it
// cuts the text after this line, so that the parser can still name the mistake.
func (s *scanner) giveUp() {
	rest := s.text[s.at:]
	if end := bytes.IndexByte(rest, '\n') + 1; end > 0 && end < len(rest) && s.count()+2*len(rest) > s.most {
		s.text, s.cut = s.text[:s.at+end], true
	}
	if rest = s.text[s.at:]; bytes.Contains(rest, []byte("%TAG")) {
		s.directives += len(rest)
	}
	s.values, s.at = s.count()+2*len(rest), len(s.text)
}

func (s *scanner) token() {
	for !s.inFlow() && s.indent() > s.column() {
		s.indents = s.indents[:len(s.indents)-1]
	}
	last := s.last
	s.tokens, s.last = s.tokens+1, 0
	switch c, start := s.text[s.at], s.at; {
	case s.column() == 0 && c == '%':
		s.skipToLineEnd()
		s.indents, s.directives = s.indents[:1], s.directives+s.at-start
	case s.atDocumentMarker() && !s.inFlow():
		s.indents = s.indents[:1]
		s.keyAllowed = false
		s.values = s.values + 1
		s.at = s.at + 3
	case s.atDocumentMarker() || s.has(byteOrderMark):
		s.giveUp()
	case s.is(s.at, "[{,]}"):
		s.last = c
		s.flowIndicator(c)
	case s.is(s.at, "-?:") && s.blank(s.at+1), c == ':' && s.inFlow() && !s.colonStartsScalar(last):
		s.last = c
		s.indicator(c)
	case s.is(s.at, "|>") && !s.inFlow():
		s.blockScalar()
	case s.is(s.at, `"'`):
		s.quotedScalar(c)
	case c == '!':
		s.tag()
	case c == '&' || c == '*':
		s.anchor()
	default:
		s.plainScalar()
	}
}

// colonStartsScalar tells [::1] from {"a":1}, by the token before the colon.
func (s *scanner) colonStartsScalar(last byte) bool {
	return last == ',' || last == '[' || (last == ':' || last == '?' || last == '{') && !s.is(s.at+1, "[{,]}")
}

func (s *scanner) inFlowMapping() bool { return s.inFlow() && s.brackets[len(s.brackets)-1] == '{' }

// mayBeKey notes the start of a node.
func (s *scanner) mayBeKey() {
	if s.keyAllowed && !s.inFlow() {
		s.keyStart = s.at
	}
	s.keyAllowed = false
}

func (s *scanner) flowIndicator(c byte) {
	switch {
	case c == '[' || c == '{':
		s.mayBeKey()
		s.brackets = append(s.brackets, c)
	case !s.inFlow():
		s.giveUp()
		return
	case c != ',':
		s.brackets, s.keyAllowed, s.at = s.brackets[:len(s.brackets)-1], false, s.at+1
		return
	}
	s.at, s.values = s.at+1, s.values+1
	if s.inFlowMapping() {
		s.values++
	}
}

// indicator passes over the -, ? or : of an entry.
func (s *scanner) indicator(c byte) {
	if c == '-' {
		s.values++
	} else if !s.inFlowMapping() { // whose entries are counted by their commas
		s.values += 2
	}
	if !s.inFlow() {
		column := s.column()
		if s.keyAllowed = c != ':' || s.keyStart < s.lineStart; !s.keyAllowed {
			column = s.keyStart - s.lineStart
		}
		s.keyStart = -1
		if column > s.indent() {
			s.indents = append(s.indents, column)
		}
	}
	s.at++
}

// tagBytes are the bytes that a tag may contain, unless it is a verbatim tag.
const tagBytes = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_;/?:@&=+$.!~*'()%"

func (s *scanner) tag() {
	s.mayBeKey()
	if s.has("!<") {
		for s.at += 2; s.is(s.at, tagBytes+"[{,]}"); {
			s.at++
		}
		if s.has(">") {
			s.at++
		}
	} else {
		for s.is(s.at, tagBytes) {
			s.at++
		}
	}
	if !s.blank(s.at) && !s.is(s.at, ",]}") {
		s.giveUp()
	}
}

// anchor passes over an anchor or an alias. Colons at its end are not part of it.
func (s *scanner) anchor() {
	s.mayBeKey()
	s.at++
	start := s.at
	for at := start; at < len(s.text) && s.text[at] > ' ' && s.text[at] <= '~' && !s.is(at, "[{,]}"); at++ {
		if s.text[at] != ':' {
			s.at = at + 1
		}
	}
	if s.at == start || !s.blank(s.at) && !s.is(s.at, ":,]}") {
		s.giveUp()
	}
}

func (s *scanner) quotedScalar(quote byte) {
	s.mayBeKey()
	for s.at++; s.more(); s.advance() {
		switch c := s.text[s.at]; {
		case c == '\\' && quote == '"', c == '\'' && quote == c && s.is(s.at+1, "'"):
			s.at++
		case c == quote:
			s.at++
			return
		}
	}
	s.at = len(s.text)
}

func (s *scanner) plainScalar() {
	s.mayBeKey()
	for s.at++; ; {
		for ; !s.blank(s.at); s.at++ {
			colon := s.text[s.at] == ':'
			if colon && s.blank(s.at+1) || s.inFlow() && (s.is(s.at, "[{,]}") || colon && s.is(s.at+1, ",]}")) {
				return
			}
		}
		s.keyAllowed = false
		s.skipBlanks()
		if !s.more() || s.has("#") || s.atDocumentMarker() || !s.inFlow() && s.column() <= s.indent() {
			return
		}
	}
}

func (s *scanner) blockScalar() {
	indent := -1 // of the content; its first line tells, unless the header does
	for s.at++; s.is(s.at, "+-123456789"); s.at++ {
		if c := s.text[s.at]; c >= '1' {
			indent = max(s.indent(), 0) + int(c-'0')
		}
	}
	s.keyAllowed, s.keyStart = true, -1
	least := s.indent() + 1
	for s.skipToLineEnd(); s.more(); s.skipToLineEnd() {
		for s.advance(); s.has(" "); {
			s.at++
		}
		least = max(least, s.column())
		if s.lineBreak(s.at) > 0 {
			continue
		}
		if indent < 0 {
			indent = least
		}
		if s.column() < indent {
			return
		}
	}
}
