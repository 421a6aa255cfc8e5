package linuxconst

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"
)

// Eval computes a C expression of integers and macros in 64 bits.
func (h *Headers) Eval(expression string) (uint64, error) {
	list, err := h.expand(tokens.FindAllString(expression, -1), 0)
	if err != nil {
		return 0, err
	}
	p := parser{rest: list}
	v := p.conditional()
	if p.err == nil && len(p.rest) > 0 {
		p.err = fmt.Errorf("%s is not expected", p.rest[0])
	}
	return v, p.err
}

func (h *Headers) expand(list []string, depth int) (out []string, err error) {
	if depth > 32 {
		return nil, errors.New("macros are nested without end")
	}
	for i := 0; i < len(list); i++ {
		m, known := h.macros[list[i]]
		if !known {
			out = append(out, list[i])
			continue
		}
		body := m.body
		if m.params != nil {
			n := parenthesized(list[i+1:])
			if n == 0 {
				return nil, fmt.Errorf("%s lacks its arguments", list[i])
			}
			body, i = m.apply(splitAtCommas(list[i+2:i+n])), i+n
		}
		if body, err = h.expand(body, depth+1); err != nil {
			return nil, err
		}
		out = append(out, body...)
	}
	return out, nil
}

// parenthesized returns the number of tokens of the parentheses that begin list, or 0.
func parenthesized(list []string) int {
	depth := 0
	for i, t := range list {
		depth += map[string]int{"(": 1, ")": -1}[t]
		switch {
		case depth <= 0 && i == 0:
			return 0
		case depth == 0:
			return i + 1
		}
	}
	return 0
}

// apply substitutes arguments, and joins the tokens around ##.
func (m macro) apply(args [][]string) []string {
	var out []string
	for _, t := range m.body {
		if i := slices.Index(m.params, t); i >= 0 && i < len(args) {
			t = strings.Join(args[i], " ")
		}
		out = append(out, t)
	}
	return tokens.FindAllString(strings.ReplaceAll(strings.Join(out, " "), " ## ", ""), -1)
}

// operators are C's binary ones, from the weakest to the strongest.
var operators = []map[string]func(a, b uint64) uint64{
	{"|": func(a, b uint64) uint64 { return a | b }},
	{"&": func(a, b uint64) uint64 { return a & b }},
	{"<": func(a, b uint64) uint64 {
		_, less := bits.Sub64(a, b, 0)
		return less
	}},
	{"<<": func(a, b uint64) uint64 { return a << b }, ">>": func(a, b uint64) uint64 { return a >> b }},
	{"+": func(a, b uint64) uint64 { return a + b }, "-": func(a, b uint64) uint64 { return a - b }},
	{"*": func(a, b uint64) uint64 { return a * b }},
}

// castWords are the words that appear in the headers' casts. Evaluation ignores
// casts.
var castWords = []string{"u8", "u16", "u32", "u64", "__u32", "__u64", "pteval_t", "unsigned", "long", "int"}

type parser struct {
	rest []string
	err  error
}

func (p *parser) next() (t string) {
	if len(p.rest) > 0 {
		t, p.rest = p.rest[0], p.rest[1:]
	}
	return t
}

func (p *parser) conditional() uint64 {
	v := p.binary(0)
	if len(p.rest) == 0 || p.rest[0] != "?" {
		return v
	}
	p.next()
	yes, _, no := p.conditional(), p.next(), p.conditional()
	if v != 0 {
		return yes
	}
	return no
}

func (p *parser) binary(level int) uint64 {
	if level == len(operators) {
		return p.operand()
	}
	v := p.binary(level + 1)
	for len(p.rest) > 0 && operators[level][p.rest[0]] != nil {
		operator := operators[level][p.next()]
		v = operator(v, p.binary(level+1))
	}
	return v
}

func (p *parser) operand() uint64 {
	t := p.next()
	switch {
	case t == "~":
		return ^p.operand()
	case t == "-":
		return -p.operand()
	case t == "(" && len(p.rest) > 0 && slices.Contains(castWords, p.rest[0]):
		p.rest = p.rest[slices.Index(p.rest, ")")+1:]
		return p.operand()
	case t == "(":
		v := p.conditional()
		if p.next() != ")" && p.err == nil {
			p.err = errors.New("a parenthesis is not closed")
		}
		return v
	}
	v, err := strconv.ParseUint(strings.TrimRight(t, "uUlL"), 0, 64)
	if err != nil && p.err == nil {
		p.err = fmt.Errorf("the headers do not define %q", t)
	}
	return v
}
