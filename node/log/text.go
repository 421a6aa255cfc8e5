package log

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Printable makes a text safe for a terminal. The line feed is the only control character that
// stays. Characters without a glyph, such as directional marks, become question marks.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n':
			return r
		case r == '\t':
			return ' '
		case r == utf8.RuneError || !unicode.IsGraphic(r):
			return '?'
		}
		return r
	}, s)
}
