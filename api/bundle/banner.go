package bundle

import (
	"strings"
	"unicode"
)

// MaxBanner is the length of node.banner, in bytes.
const MaxBanner = 4096

// banner reads a text that terminals show to people who have not logged in. A control character could command
// such a terminal, and a change of the writing direction could disguise what follows.
func (f field) banner() string {
	s := strings.TrimRight(strings.ReplaceAll(f.text("a text"), "\r\n", "\n"), " \t\n")
	if len(s) > MaxBanner {
		f.problem(ErrTooMuch, "found %d bytes, at most %d are allowed", len(s), MaxBanner)
	}
	for _, r := range s {
		if r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) {
			f.problem(ErrValue, "found the control character %U; a banner is plain text", r)
			return ""
		}
	}
	return s
}
