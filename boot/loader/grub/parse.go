package grub

import (
	"fmt"

	"ringo/boot/loader"
	"ringo/internal/limits"
)

// maxNesting is how deep blocks of a script may lie in each other.
const maxNesting = limits.GRUBNesting

// command is one step of a script: words with perhaps a block, or what a keyword makes
// of several lists.
type command struct {
	keyword string // "if", "while", "until", "for", "function", or empty
	words   []word
	block   []command // of menuentry, and what a keyword repeats or defines
	test    []command // of if, while and until
	other   []command // of else
	line    int
}

type parser struct {
	tokens []token
	at     int
	depth  int
}

// parse reads a script. Its words count towards a limit that all scripts share.
func (m *machine) parse(text string) ([]command, error) {
	l, err := tokenize(text, maxWords-m.words)
	if err != nil {
		return nil, err
	}
	m.words += l.size
	p := &parser{tokens: l.tokens}
	list, end, err := p.list()
	if err == nil && end != "" {
		err = p.problem("there is a %s too many", end)
	}
	return list, err
}

func (p *parser) problem(format string, args ...any) error {
	line := 0
	if len(p.tokens) > 0 {
		line = p.tokens[min(p.at, len(p.tokens)-1)].line
	}
	return fmt.Errorf("%w: line %d: %s", loader.ErrConfig, line, fmt.Sprintf(format, args...))
}

// list reads commands up to one of the words that end a list, which it gives.
func (p *parser) list() (list []command, end string, err error) {
	p.depth++
	if p.depth > maxNesting {
		return nil, "", p.problem("more than %d blocks lie in each other", maxNesting)
	}
	defer func() { p.depth-- }()
	for p.at < len(p.tokens) {
		t := p.tokens[p.at]
		switch word := t.word.plain(); {
		case t.sign == ";":
			p.at++
			continue
		case t.sign == "}":
			p.at++
			return list, "}", nil
		case word == "then" || word == "else" || word == "elif" || word == "fi" || word == "do" || word == "done":
			p.at++
			return list, word, nil
		}
		c, err := p.command()
		if err != nil {
			return nil, "", err
		}
		list = append(list, c)
	}
	return list, "", nil
}

// until parses a list of commands that must end with the word want.
func (p *parser) until(want string) ([]command, error) {
	list, end, err := p.list()
	if err == nil && end != want {
		err = p.problem("%q was expected, found %q", want, end)
	}
	return list, err
}

func (p *parser) command() (c command, err error) {
	c.line = p.tokens[p.at].line
	switch word := p.tokens[p.at].word.plain(); word {
	case "if":
		p.at++
		return p.condition(c)
	case "while", "until":
		p.at++
		c.keyword = word
		if c.test, err = p.until("do"); err == nil {
			c.block, err = p.until("done")
		}
		return c, err
	case "for":
		p.at++
		c.keyword = word
		if c.words, err = p.words(); err != nil {
			return c, err
		}
		if _, err = p.until("do"); err == nil {
			c.block, err = p.until("done")
		}
		return c, err
	case "function":
		c.keyword = word
		p.at++
	}
	if c.words, err = p.words(); err != nil {
		return c, err
	}
	if p.at < len(p.tokens) && p.tokens[p.at].sign == "{" {
		p.at++
		c.block, err = p.until("}")
	}
	return c, err
}

// words reads up to the next sign.
func (p *parser) words() (list []word, err error) {
	for ; p.at < len(p.tokens) && p.tokens[p.at].sign == ""; p.at++ {
		list = append(list, p.tokens[p.at].word)
	}
	if len(list) == 0 {
		err = p.problem("a command was expected, found %q", p.tokens[min(p.at, len(p.tokens)-1)].sign)
	}
	return list, err
}

// condition reads what follows "if" or "elif".
func (p *parser) condition(c command) (_ command, err error) {
	c.keyword = "if"
	if c.test, err = p.until("then"); err != nil {
		return c, err
	}
	var end string
	if c.block, end, err = p.list(); err != nil {
		return c, err
	}
	switch end {
	case "fi":
	case "else":
		c.other, err = p.until("fi")
	case "elif":
		p.depth++
		if p.depth > maxNesting {
			return c, p.problem("more than %d blocks lie in each other", maxNesting)
		}
		next := command{line: c.line}
		next, err = p.condition(next)
		c.other = []command{next}
		p.depth--
	default:
		err = p.problem("%q was expected, found %q", "fi", end)
	}
	return c, err
}
