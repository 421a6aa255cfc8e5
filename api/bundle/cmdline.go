package bundle

import (
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"
)

// cmdline parses a kernel command line, and joins it into one line.
func (f field) cmdline() string {
	if f.absent() {
		return ""
	}
	s := f.text("the kernel's command line")
	s = oneLine(s)
	for i := range len(s) {
		if s[i] < ' ' || s[i] == 0x7f {
			f.problem(ErrValue, "control character 0x%02x at byte %d", s[i], i)
			return ""
		}
	}
	s = f.undoTypography(s)
	if len(s) > MaxCmdline {
		f.problem(ErrTooMuch, "%d bytes, the kernel takes at most %d", len(s), MaxCmdline)
		return ""
	}
	return s
}

// undoTypography replaces the curly quotes, dashes and special spaces that editors
// insert, because a kernel does not understand them. A command line in straight
// quotes is left unchanged. Both cases get a note.
func (f field) undoTypography(s string) string {
	what := odd(s)
	if what == "" {
		return s
	}
	if f.node.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 {
		f.note("%s; the kernel gets it so, because the command line is in quotes", what)
		return s
	}
	s = asciiCmdline(s)
	f.note("%s; the kernel gets %s. To keep such characters, put the command line in straight quotes", what, quote(s))
	return s
}

// PlainCmdline normalises a kernel command line as a node does with an unquoted
// one: it joins the lines, and replaces typographic characters by ASCII.
func PlainCmdline(s string) string {
	if s = oneLine(s); odd(s) != "" {
		return asciiCmdline(s)
	}
	return s
}

func oneLine(s string) string {
	return strings.NewReplacer("\n", " ", "\t", " ").Replace(strings.TrimRight(s, "\n"))
}

// asciiCmdline replaces typographic quotes, dashes and spaces by ASCII.
func asciiCmdline(s string) string {
	words := strings.FieldsFunc(unwrap(s), func(r rune) bool {
		ascii, _ := lookalike(r)
		return r == ' ' || ascii == " "
	})
	for i, w := range words {
		if ascii := straight(w); ascii == "-" && ascii != w {
			words[i] = "--" // editors turn these into a dash
		} else {
			words[i] = ascii
		}
	}
	return strings.Join(words, " ")
}

// straight puts ASCII in the place of all lookalikes of a word.
func straight(w string) string {
	var b strings.Builder
	for _, r := range w {
		if ascii, name := lookalike(r); name != "" {
			b.WriteString(ascii)
		} else {
			b.WriteRune(r)
		}
	}
	return strings.TrimFunc(b.String(), unicode.IsSpace)
}
