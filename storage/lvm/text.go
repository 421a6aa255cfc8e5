package lvm

import (
	"fmt"
	"strconv"
	"strings"

	"ringo/internal/limits"
)

// Limits of a group's metadata.
const (
	maxText  = limits.LVMText
	maxNodes = limits.LVMNodes // sections and values
	maxDepth = 8
	maxName  = 128
)

// letters are the characters allowed in names.
const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.+-"

// section is a part of the metadata: values and subsections by name. A value is a string, a uint64,
// or a list of them.
type section map[string]any

// parser parses the metadata text.
type parser struct {
	text  string
	nodes int
}

func (p *parser) problem(what string) error {
	return fmt.Errorf("%w: its description has %s before %.20q", ErrDamaged, what, p.text)
}

// next skips spaces and comments, and reports whether a sign follows, which it takes.
func (p *parser) next(sign string) bool {
	for {
		p.text = strings.TrimLeft(p.text, " \t\r\n")
		if !strings.HasPrefix(p.text, "#") {
			break
		}
		_, p.text, _ = strings.Cut(p.text, "\n")
	}
	rest, ok := strings.CutPrefix(p.text, sign)
	if ok {
		p.text = rest
	}
	return ok
}

// section reads up to the closing brace, or up to the end of the text.
func (p *parser) section(depth int) (section, error) {
	s := section{}
	for !p.next("}") && p.text != "" {
		end := strings.IndexFunc(p.text, func(r rune) bool { return !strings.ContainsRune(letters, r) })
		p.nodes++
		if end <= 0 || end > maxName || p.nodes > maxNodes || depth > maxDepth {
			return nil, p.problem("no name, a long one or too many")
		}
		name := p.text[:end]
		p.text = p.text[end:]
		var err error
		if p.next("{") {
			s[name], err = p.section(depth + 1)
		} else if p.next("=") {
			s[name], err = p.value()
		} else {
			err = p.problem("a name without a value")
		}
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

// value reads a number, a text in quotes, or a list.
func (p *parser) value() (any, error) {
	if !p.next("[") {
		return p.one()
	}
	list := []any{}
	for !p.next("]") {
		v, err := p.one()
		if err != nil {
			return nil, err
		}
		list = append(list, v)
		p.next(",")
	}
	return list, nil
}

func (p *parser) one() (any, error) {
	p.nodes++
	if p.nodes > maxNodes {
		return nil, p.problem("too many values")
	}
	if p.next(`"`) {
		var b strings.Builder
		for i := 0; i < len(p.text); i++ {
			switch p.text[i] {
			case '"':
				p.text = p.text[i+1:]
				return b.String(), nil
			case '\\':
				i++
				if i == len(p.text) {
					return nil, p.problem("a text without an end")
				}
			}
			b.WriteByte(p.text[i])
		}
		return nil, p.problem("a text without an end")
	}
	end := 0
	for end < len(p.text) && strings.IndexByte("0123456789.-", p.text[end]) >= 0 {
		end++
	}
	n, err := strconv.ParseUint(p.text[:end], 10, 64)
	if end == 0 {
		return nil, p.problem("no value")
	}
	p.text = p.text[end:]
	if err != nil { // of a kind that means nothing here
		return uint64(0), nil
	}
	return n, nil
}

// in returns a section that is part of this one, or an empty one.
func (s section) in(name string) section {
	below, _ := s[name].(section)
	return below
}

func (s section) number(name string) uint64 {
	n, _ := s[name].(uint64)
	return n
}

func (s section) text(name string) string {
	t, _ := s[name].(string)
	return t
}

func (s section) list(name string) []any {
	l, _ := s[name].([]any)
	return l
}
