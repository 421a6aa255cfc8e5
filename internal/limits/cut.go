package limits

import (
	"strconv"
	"unicode/utf8"
)

// Cut returns s, with its middle replaced by "..." if it has more than most bytes. The end is kept
// because a wrapped error has its cause there. The result does not keep a long s in memory.
func Cut(s string, most int) string {
	if len(s) <= most {
		return s
	}
	const gap = "..."
	keep := max(most-len(gap), 0)
	head, tail := keep-keep/4, len(s)-keep/4
	for i := 1; i < utf8.UTFMax && head > 0 && !utf8.RuneStart(s[head]); i++ {
		head--
	}
	for i := 1; i < utf8.UTFMax && tail < len(s) && !utf8.RuneStart(s[tail]); i++ {
		tail++
	}
	return s[:head] + gap + s[tail:]
}

// Quote returns a name or value from the input for an error's text: cut to QuotedText, and quoted as by %q.
func Quote(s string) string { return strconv.Quote(Cut(s, QuotedText)) }
