package cli

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"ringo/internal/limits"
)

// textWriter is the standard output or error of every command. Names from files, guests and nodes
// reach the terminal only through it, and it lets no control function pass. Each Write must hold
// whole characters.
type textWriter struct {
	raw     io.Writer
	waiting *waitingLine // nil unless it shares a terminal with one
}

// TextOnly wraps a stream in a textWriter.
func TextOnly(w io.Writer) io.Writer {
	if t, ok := w.(textWriter); ok {
		return t
	}
	return textWriter{raw: w}
}

// Unfiltered returns the stream behind a textWriter, for binary data, for ringoctl's own control
// sequences, and for a guest's console, which has its own filter.
func Unfiltered(w io.Writer) io.Writer {
	if t, ok := w.(textWriter); ok {
		return t.raw
	}
	return w
}

func (w textWriter) Write(p []byte) (int, error) {
	if _, err := w.waiting.write(w.raw, escapeControls(p)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// escapeControls escapes control characters as JSON and YAML do, so that their strings keep their values.
func escapeControls(p []byte) []byte {
	text := make([]byte, 0, len(p))
	for rest := p; len(rest) > 0; {
		r, n := utf8.DecodeRune(rest)
		switch {
		case r == '\n', r == '\t', r == '\r' && len(rest) > 1 && rest[1] == '\n':
			text = append(text, byte(r))
		case unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r):
			text = fmt.Appendf(text, `\u%04x`, r)
		default:
			text = utf8.AppendRune(text, r) // U+FFFD for a byte that is not UTF-8
		}
		rest = rest[n:]
	}
	return text
}

// WriteSaved prints YAML that the YAML library has parsed or written. It does
// not filter the text for a file or a pipe, because an escape sequence outside
// double quotes would change a value.
func WriteSaved(out io.Writer, text string) error {
	if r, ok := out.(*result); ok && r.format == "json" {
		r.Text += text
		return nil
	} else if ok {
		out, r.shown = r.out, true
	}
	if !IsTerminal(out) {
		out = Unfiltered(out)
	}
	_, err := io.WriteString(out, text)
	return err
}

// OneLine makes untrusted text safe for a single line or table cell. Line
// breaks and tabs become spaces, and other unprintable characters become "?".
func OneLine(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\t':
			return ' '
		case !unicode.IsGraphic(r):
			return '?'
		}
		return r
	}, s)
}

// ShortError returns an error's text, with limits on the length and the number
// of its lines. It cuts each line separately, because a command for many VMs
// reports one line per VM.
func ShortError(err error) string {
	const maxLines = 1000
	lines := strings.SplitN(err.Error(), "\n", maxLines+1)
	if len(lines) > maxLines {
		lines[maxLines] = fmt.Sprintf("and %d more lines", 1+strings.Count(lines[maxLines], "\n"))
	}
	for i := range lines {
		lines[i] = limits.Cut(lines[i], limits.ErrorText)
	}
	return strings.Join(lines, "\n")
}
