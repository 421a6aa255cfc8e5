package bundle

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"ringo/internal/lazyregexp"
	"ringo/internal/yamltext"
)

// refused explains a YAML syntax error: its line, its cause and the fix.
func refused(text []byte, err error) *Problem {
	if p := notText(text); p != nil {
		return p
	}
	if excess, ok := errors.AsType[*yamltext.LimitError](err); ok && excess.Depth {
		return &Problem{Line: excess.Line, Err: ErrSyntax, Msg: excess.Msg}
	} else if ok {
		return &Problem{Line: excess.Line, Err: ErrTooMuch, Msg: excess.Msg}
	}
	p := &Problem{Err: ErrSyntax, Msg: err.Error()}
	if le, ok := errors.AsType[*yaml.LoadError](err); ok {
		p.Line, p.Msg = max(le.Mark.Line, le.ContextMark.Line), strings.TrimSpace(le.ContextMsg+" "+le.Message)
		if strings.Contains(le.Message, "end of stream") {
			p.Line = le.ContextMark.Line // start of the unterminated construct
		}
	}
	lines := strings.Split(string(text), "\n")
	switch {
	case errors.Is(err, yamltext.ErrNoDocument):
		p.Msg = "it is empty; expected the keys node and vms"
	case p.Line == 0:
		p.Line, p.Msg = second(lines), p.Msg+"; leave only one document, without a line --- or ... after its first key"
	default:
		at, why := suspect(lines, p.Line)
		if at != p.Line {
			p.Msg = fmt.Sprintf("line %d: %s", p.Line, p.Msg)
		}
		p.Line, p.Msg = at, fmt.Sprintf("%s (%s)", why, p.Msg)
	}
	return p
}

// second is the line where another document begins, or 0.
func second(lines []string) int {
	begun := false
	for i, l := range lines {
		if strings.HasPrefix(l, "---") || strings.HasPrefix(l, "...") {
			if begun {
				return i + 1
			}
			continue
		}
		begun = begun || strings.TrimSpace(l) != "" && l[0] != '#' && l[0] != '%'
	}
	return 0
}

// mistakes are common YAML syntax errors, with their fixes.
var mistakes = []struct {
	pattern *lazyregexp.Regexp
	advice  string
}{
	{lazyregexp.New("^\\s*```"), "leave out the marks around the text, ```"},
	{lazyregexp.New(`^ *(- *)?\t`), "the key is indented with a tab; indent with spaces"},
	{lazyregexp.New(`^\s*-[\w"']`), "write a space after the -"},
	{lazyregexp.New(`^\s*(- +)?[\w.-]+ *=`), "write a colon and a space after the key, in the place of ="},
	{lazyregexp.New(`^\s*(- +)?[\w.-]+:[^\s]`), "write a space after the colon"},
	{lazyregexp.New(`^\s*(- +)?[\w.-]+: +"[^"]*\\`), `in double quotes a \ begins a control character; write / in file names, or take single quotes`},
	{lazyregexp.New(`^\s*(- +)?[\w.-]+: +([@%*&!|>{\[` + "`]|[^\"'].*: )"), "put the value in quotes"},
}

// suspect looks for the cause of an error in its line and in the previous one, since the parser
// often reports it late.
func suspect(lines []string, at int) (line int, why string) {
	for n := min(at, len(lines)); n >= max(1, at-2); n-- {
		l := lines[n-1]
		text, _, _ := strings.Cut(l, " #")
		if strings.HasPrefix(strings.TrimSpace(l), "#") {
			continue
		}
		for i, r := range text {
			if ascii, name := lookalike(r); name != "" {
				return n, fmt.Sprintf("column %d is %s, U+%04X; write %s", utf8.RuneCountInString(text[:i])+1, name, r, instead(ascii))
			}
		}
		for _, m := range mistakes {
			if m.pattern.MatchString(l) {
				return n, m.advice
			}
		}
	}
	return at, "look at the quotes and brackets, and whether the keys of a mapping begin in the same column"
}

// instead names what to write in the place of a lookalike.
func instead(ascii string) string {
	switch ascii {
	case "":
		return "nothing there"
	case " ":
		return "an ordinary space"
	}
	return ascii
}
