package fileproto

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A name in Linux is any bytes but the slash and NUL, and JSON carries only UTF-8. So names travel escaped.

// maxName is the length of 255 UTF-16 characters of NTFS as UTF-8, which is the longest name of any file system.
const maxName = 3 * 255

// Escape returns a name or a path as printable UTF-8. Control characters, backslashes and bytes that are no UTF-8 become
// %XX. A percent sign does so only where it would read as such an escape, so nearly all names stay as they are.
func Escape(name string) string {
	var text strings.Builder
	for len(name) > 0 {
		r, size := utf8.DecodeRuneInString(name)
		_, ambiguous := escapeAt(name)
		if ambiguous || r == utf8.RuneError && size == 1 || unicode.IsControl(r) || r == '\\' {
			for _, b := range []byte(name[:size]) {
				fmt.Fprintf(&text, "%%%02X", b)
			}
		} else {
			text.WriteString(name[:size])
		}
		name = name[size:]
	}
	return text.String()
}

// Unescape reverses Escape.
func Unescape(text string) string {
	var name strings.Builder
	for len(text) > 0 {
		if b, ok := escapeAt(text); ok {
			name.WriteByte(b)
			text = text[len("%XX"):]
		} else {
			name.WriteByte(text[0])
			text = text[1:]
		}
	}
	return name.String()
}

// escapeAt decodes the escape with which a text begins. No escape stands for a slash, a dot or NUL.
func escapeAt(text string) (_ byte, ok bool) {
	if len(text) < len("%XX") || text[0] != '%' || strings.ContainsAny(text[1:3], "abcdef") {
		return 0, false
	}
	n, err := strconv.ParseUint(text[1:3], 16, 8)
	b := byte(n)
	return b, err == nil && b != 0 && (b < ' ' || b >= 0x7f || b == '\\' || b == '%')
}

// isEscaped reports whether a text is the result of Escape for at most limit bytes without a NUL.
func isEscaped(text string, limit int) bool {
	raw := Unescape(text)
	return len(raw) <= limit && !strings.Contains(raw, "\x00") && Escape(raw) == text
}

// isName reports whether an escaped text is one element of a path, other than . and ..
func isName(text string) bool {
	return text != "" && text != "." && text != ".." && !strings.Contains(text, "/") && isEscaped(text, maxName)
}
