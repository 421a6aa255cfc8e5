package bundle

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"ringo/internal/lazyregexp"
)

// yamlLine is the directive that names a version of YAML. The parser takes one
// version only, and to this schema they are all the same.
var yamlLine = lazyregexp.New(`(?m)\A((?:[#%].*\n|[ \t]*\n)*)%YAML\b`)

// plainText gives a text as the parser takes it: in UTF-8, with line feeds, and
// without a %YAML line. What is no text stays as it is, and the parser refuses it.
func plainText(text []byte) []byte {
	text = ToUTF8(text)
	if bytes.IndexByte(text, '\r') >= 0 {
		text = bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	}
	return yamlLine.ReplaceAll(text, []byte("${1}#YAML"))
}

// ToUTF8 converts a text from UTF-16 to UTF-8 if necessary, and removes its
// byte order mark.
func ToUTF8(text []byte) []byte { return bytes.TrimPrefix(fromUTF16(text), []byte("\uFEFF")) }

// fromUTF16 turns UTF-16 into UTF-8. Where no byte-order mark stands, the first
// character tells, which is an ASCII one (YAML 1.2.2, section 5.2).
func fromUTF16(text []byte) []byte {
	var order binary.ByteOrder
	switch {
	case len(text) < 4 || len(text)%2 != 0 || text[0]|text[1] == 0 || text[2]|text[3] == 0:
		return text // the last two: UTF-32
	case text[0] == 0xFF && text[1] == 0xFE, text[1] == 0:
		order = binary.LittleEndian
	case text[0] == 0xFE && text[1] == 0xFF, text[0] == 0:
		order = binary.BigEndian
	default:
		return text
	}
	units := make([]uint16, len(text)/2)
	for i := range units {
		units[i] = order.Uint16(text[2*i:])
	}
	return []byte(string(utf16.Decode(units)))
}

// windows1252High holds the characters 80H to 9FH of Windows-1252. All its other
// characters have the same codes as in Unicode.
var windows1252High = []rune("€\u0081‚ƒ„…†‡ˆ‰Š‹Œ\u008dŽ\u008f\u0090‘’“”•–—˜™š›œ\u009džŸ")

// notText finds the first byte sequence that is not UTF-8 text, and suggests a fix.
func notText(text []byte) *Problem {
	line, column := 1, 1
	for i := 0; i < len(text); column++ {
		r, n := utf8.DecodeRune(text[i:])
		switch {
		case r == utf8.RuneError && n == 1:
			was := rune(text[i])
			if was < 0xA0 {
				was = windows1252High[was-0x80]
			}
			return &Problem{Line: line, Err: ErrSyntax, Msg: fmt.Sprintf(
				"column %d has the byte 0x%02x, which is not UTF-8 (in Windows-1252 it is %c); save the file as UTF-8", column, text[i], was)}
		case r == 0:
			return &Problem{Line: line, Err: ErrSyntax, Msg: fmt.Sprintf(
				"column %d has a zero byte, so this is not UTF-8 text; save the file as UTF-8", column)}
		case r == '\n':
			line, column = line+1, 0
		case unicode.IsControl(r) && r != '\t' && r != 0x85:
			return &Problem{Line: line, Err: ErrSyntax, Msg: fmt.Sprintf(
				"column %d has the control character U+%04X; take it out", column, r)}
		}
		i += n
	}
	return nil
}

// lookalike returns the ASCII text that a typographic character replaces, and the character's name;
// "" for both if it is none.
func lookalike(r rune) (ascii, name string) {
	switch {
	case r < 0x80:
	case r >= 0xFF01 && r <= 0xFF5E:
		return string(r - 0xFF01 + '!'), "a full-width character"
	case strings.ContainsRune("“”„‟«»″", r):
		return `"`, "a curly quote"
	case strings.ContainsRune("‘’‚‛‹›′", r):
		return "'", "a curly quote"
	case r == '—':
		return "--", "a dash"
	case unicode.Is(unicode.Pd, r), r == '−':
		return "-", "a dash"
	case strings.ContainsRune("•·▪‣◦", r):
		return "-", "a bullet"
	case r == 0xA0 || r == 0x202F:
		return " ", "a no-break space"
	case unicode.Is(unicode.Zs, r):
		return " ", "a wide or narrow space"
	case unicode.Is(unicode.Cf, r):
		return "", "invisible"
	}
	return "", ""
}

// odd names the first lookalike character of s, if any.
func odd(s string) string {
	n := 0
	for _, r := range s {
		n++
		if _, name := lookalike(r); name != "" {
			return fmt.Sprintf("character %d is %s, U+%04X", n, name, r)
		}
		if r < ' ' {
			return fmt.Sprintf(`character %d is a control character, U+%04X; in double quotes a \ begins one`, n, r)
		}
	}
	return ""
}

// unwrap takes off what surrounds a value that was copied from elsewhere: spaces of all
// kinds, invisible characters and a pair of curly quotes.
func unwrap(s string) string {
	s = strings.TrimFunc(s, blank)
	first, n := utf8.DecodeRuneInString(s)
	last, m := utf8.DecodeLastRuneInString(s)
	_, a := lookalike(first)
	_, b := lookalike(last)
	if a == "a curly quote" && b == a && n+m <= len(s) {
		s = strings.TrimFunc(s[n:len(s)-m], blank)
	}
	return s
}

func blank(r rune) bool {
	ascii, name := lookalike(r)
	return unicode.IsSpace(r) || name != "" && strings.TrimSpace(ascii) == ""
}
