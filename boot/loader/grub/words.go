package grub

import (
	"fmt"
	"strings"

	"ringo/boot/loader"
)

// word is what a script has between spaces: text and variables, one behind the other.
type word []piece

type piece struct {
	text     string
	variable bool // text is a variable's name
	quoted   bool // its value stays in one word
}

// plain is the word as it stands if nothing in it is quoted or a variable.
func (w word) plain() string {
	if len(w) == 1 && !w[0].variable && !w[0].quoted {
		return w[0].text
	}
	return ""
}

// text joins the pieces of a word without variables.
func (w word) text() string {
	var b strings.Builder
	for _, p := range w {
		b.WriteString(p.text)
	}
	return b.String()
}

// token is a word, or a sign between words: ";", "{" or "}".
type token struct {
	word word
	sign string
	line int
}

// lexer takes a script apart.
type lexer struct {
	text   string
	at     int
	line   int
	tokens []token
	size   int // of tokens and their pieces
	most   int // size
}

// tokenize returns the words and signs of a script. The end of a line is a ";". Each takes a
// hundred times the memory of its text, so there may be only so many.
func tokenize(text string, most int) (*lexer, error) {
	l := &lexer{text: text, line: 1, most: most}
	for l.at < len(text) {
		if err := l.limit(nil); err != nil {
			return nil, err
		}
		switch c := text[l.at]; c {
		case ' ', '\t', '\r':
			l.at++
		case '\n', ';':
			l.sign(";")
		case '{', '}':
			l.sign(string(c))
		case '#':
			n := strings.IndexByte(text[l.at:], '\n')
			if n < 0 {
				n = len(text) - l.at
			}
			l.at += n
		default:
			if err := l.word(); err != nil {
				return nil, err
			}
		}
	}
	l.sign(";")
	return l, nil
}

// limit refuses a script that is too large with the pieces of a word that is not finished.
func (l *lexer) limit(w word) error {
	if l.size+len(w) > l.most {
		return fmt.Errorf("%w: line %d: more than %d words", loader.ErrLimit, l.line, maxWords)
	}
	return nil
}

func (l *lexer) sign(s string) {
	l.tokens = append(l.tokens, token{sign: s, line: l.line})
	l.size++
	if l.at < len(l.text) && l.text[l.at] == '\n' {
		l.line++
	}
	l.at++
}

// word reads up to the next space or sign outside of quotes.
func (l *lexer) word() error {
	var w word
	begin := l.line
	text := func(s string, quoted bool) {
		l.line += strings.Count(s, "\n")
		w = append(w, piece{text: s, quoted: quoted})
	}
	for l.at < len(l.text) {
		if err := l.limit(w); err != nil {
			return err
		}
		switch c := l.text[l.at]; c {
		case ' ', '\t', '\r', '\n', ';', '{', '}':
			l.add(w, begin)
			return nil
		case '\'':
			s, _, ok := strings.Cut(l.text[l.at+1:], "'")
			if !ok {
				return l.open("'", begin)
			}
			text(s, true)
			l.at += len(s) + 2
		case '"':
			l.at++
			if err := l.double(&w, text, begin); err != nil {
				return err
			}
		case '\\':
			l.at++
			if l.at < len(l.text) {
				if next := l.text[l.at]; next == '\n' { // the line goes on
					l.line++
				} else {
					text(string(next), true)
				}
				l.at++
			}
		case '$':
			w = append(w, l.variable(false))
		default:
			n := strings.IndexAny(l.text[l.at:], " \t\r\n;{}'\"\\$")
			if n < 0 {
				n = len(l.text) - l.at
			}
			text(l.text[l.at:][:n], false)
			l.at += n
		}
	}
	l.add(w, begin)
	return nil
}

func (l *lexer) add(w word, line int) {
	if len(w) > 0 {
		l.tokens = append(l.tokens, token{word: w, line: line})
		l.size += 1 + len(w)
	}
}

// double reads what is in double quotes, where variables count.
func (l *lexer) double(w *word, text func(string, bool), begin int) error {
	text("", true)
	for l.at < len(l.text) {
		if err := l.limit(*w); err != nil {
			return err
		}
		switch l.text[l.at] {
		case '"':
			l.at++
			return nil
		case '$':
			*w = append(*w, l.variable(true))
		case '\\':
			l.at++
			if l.at < len(l.text) {
				switch next := l.text[l.at]; next {
				case '\n':
					l.line++
				case '"', '$', '\\':
					text(string(next), true)
				default:
					text("\\"+string(next), true)
				}
				l.at++
			}
		default:
			n := strings.IndexAny(l.text[l.at:], `"$\`)
			if n < 0 {
				n = len(l.text) - l.at
			}
			text(l.text[l.at:][:n], true)
			l.at += n
		}
	}
	return l.open(`"`, begin)
}

func (l *lexer) open(quote string, line int) error {
	return fmt.Errorf("%w: line %d: a %s has no end", loader.ErrConfig, line, quote)
}

// maxName is the length of a name in braces. The search for a missing brace ends there.
const maxName = 1024

// variable reads $name, ${name}, or one of $?, $# and so on.
func (l *lexer) variable(quoted bool) piece {
	rest := l.text[l.at+1:]
	if strings.HasPrefix(rest, "{") {
		if name, _, ok := strings.Cut(rest[1:min(len(rest), maxName+2)], "}"); ok {
			l.at += len(name) + 3
			return piece{name, true, quoted}
		}
	}
	n := 0
	for n < len(rest) && nameByte(rest[n], n) {
		n++
	}
	if n == 0 && rest != "" && strings.IndexByte("?#*@0123456789", rest[0]) >= 0 {
		n = 1
	}
	if n == 0 {
		l.at++
		return piece{"$", false, quoted}
	}
	l.at += n + 1
	return piece{rest[:n], true, quoted}
}

// nameByte reports whether a byte can be at a place of a variable's name.
func nameByte(c byte, at int) bool {
	return c == '_' || c|0x20 >= 'a' && c|0x20 <= 'z' || at > 0 && c >= '0' && c <= '9'
}
