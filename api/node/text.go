package node

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Printable is a text in which nothing makes a terminal do anything but show
// it: a line feed is the only control that stays. What has no glyph of its own,
// such as marks that change the direction of writing, becomes a question mark.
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

// mib is a size for people, rounded down.
func mib(n uint64) string { return fmt.Sprintf("%d MiB", n>>20) }
