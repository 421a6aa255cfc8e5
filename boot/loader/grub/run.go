package grub

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringo/boot/loader"
	"ringo/internal/limits"
)

// Limits of what a configuration may do.
const (
	maxSteps = limits.GRUBSteps // commands and rounds
	maxBytes = 4 << 20
	maxWords = limits.GRUBWords // and signs, of all files
	maxCalls = 32               // functions and files that are in each other
	maxMenu  = limits.GRUBMenu
)

// machine runs a script.
type machine struct {
	volumes   []loader.Volume
	saved     *Saved
	env       string // path of the file that saved is about
	variables map[string]string
	functions map[string][]command
	menu      *menu
	choice    loader.Choice // of the entry that runs
	steps     int
	bytes     int // of words made and files read
	words     int // and signs that were parsed
	calls     int
	args      []string // of the function or entry that runs: $1 and so on
	status    int      // of the last command
	wildcards bool     // the module regexp is loaded
	leave     string   // "return", "break", "continue", or "boot": the rest is not run
}

// menu is what menuentry and submenu make.
type menu struct{ entries []entry }

type entry struct {
	title, id string
	args      []string
	submenu   bool
	block     []command
	made      *loader.Choice // of an entry that has no script: a Boot Loader Specification entry
}

// made is what a word costs beside its text.
const made = 16

// take counts what a script costs.
func (m *machine) take(steps, bytes int) error {
	m.steps, m.bytes = m.steps+steps, m.bytes+bytes
	if m.steps > maxSteps || m.bytes > maxBytes {
		return fmt.Errorf("%w: it does not end within %d steps and %d MiB of text", loader.ErrLimit, maxSteps, maxBytes>>20)
	}
	return nil
}

// run runs commands until one of them leaves.
func (m *machine) run(list []command) error {
	for i := range list {
		if err := m.step(&list[i]); err != nil {
			return err
		}
		if m.leave != "" {
			return nil
		}
	}
	return nil
}

func (m *machine) step(c *command) error {
	if err := m.take(1, 0); err != nil {
		return err
	}
	switch c.keyword {
	case "if":
		if err := m.run(c.test); err != nil || m.leave != "" {
			return err
		}
		if m.status == 0 {
			return m.run(c.block)
		}
		m.status = 0
		return m.run(c.other)
	case "while", "until":
		return m.loop(c, func() (bool, error) {
			err := m.run(c.test)
			return (m.status == 0) == (c.keyword == "while"), err
		})
	case "for":
		words, err := m.expand(c.words)
		if err != nil || len(words) < 2 || words[1] != "in" {
			return err
		}
		name, rest := words[0], words[2:]
		return m.loop(c, func() (bool, error) {
			if len(rest) == 0 {
				return false, nil
			}
			m.set(name, rest[0])
			rest = rest[1:]
			return true, nil
		})
	case "function":
		words, err := m.expand(c.words)
		if err == nil && len(words) > 0 {
			m.functions[words[0]] = c.block
		}
		return err
	}
	words, err := m.expand(c.words)
	if err != nil {
		return err
	}
	not := len(words) > 0 && words[0] == "!"
	if not {
		words = words[1:]
	}
	if len(words) == 0 {
		return nil
	}
	m.status, err = m.command(words, c.block)
	if not {
		m.status = toStatus(m.status != 0)
	}
	if err != nil {
		return fmt.Errorf("line %d: %w", c.line, err)
	}
	return nil
}

func (m *machine) loop(c *command, more func() (bool, error)) error {
	for {
		if err := m.take(1, 0); err != nil {
			return err
		}
		if ok, err := more(); !ok || err != nil {
			return err
		}
		if err := m.run(c.block); err != nil {
			return err
		}
		switch m.leave {
		case "", "continue":
			m.leave = ""
		case "break":
			m.leave = ""
			return nil
		default:
			return nil
		}
	}
}

// call runs a block with arguments of its own.
func (m *machine) call(block []command, args []string) (int, error) {
	m.calls++
	if m.calls > maxCalls {
		return 1, fmt.Errorf("%w: more than %d functions and files call each other", loader.ErrLimit, maxCalls)
	}
	last := m.args
	m.args = args
	err := m.run(block)
	m.args = last
	m.calls--
	if m.leave != "boot" {
		m.leave = ""
	}
	return m.status, err
}

// expand puts in the values of variables. What is not in quotes is divided at spaces, and
// may have wildcards.
func (m *machine) expand(words []word) ([]string, error) {
	var all []string
	for _, w := range words {
		fields, err := m.fields(w)
		if err != nil {
			return nil, err
		}
		for _, f := range fields {
			paths, err := m.glob(f)
			if err != nil {
				return nil, err
			}
			if len(paths) == 0 {
				all = append(all, f.text())
			}
			all = append(all, paths...)
		}
	}
	return all, nil
}

// fields returns the words, without variables, that a word stands for.
func (m *machine) fields(w word) (all []word, err error) {
	var field word
	for _, p := range w {
		value := p.text
		if p.variable {
			value = m.value(p.text)
		}
		if err := m.take(0, len(value)+made); err != nil {
			return nil, err
		}
		if !p.variable || p.quoted {
			if value != "" || p.quoted {
				field = append(field, piece{text: value, quoted: p.quoted})
			}
			continue
		}
		for i, part := range strings.Split(value, " ") {
			if err := m.take(0, made); err != nil {
				return nil, err
			}
			if i > 0 && field != nil {
				all, field = append(all, field), nil
			}
			if part != "" {
				field = append(field, piece{text: part})
			}
		}
	}
	if field != nil {
		all = append(all, field)
	}
	return all, nil
}

// value returns the value of a variable or of an argument.
func (m *machine) value(name string) string {
	switch name {
	case "?":
		return strconv.Itoa(m.status)
	case "#":
		return strconv.Itoa(len(m.args))
	case "*", "@":
		return strings.Join(m.args, " ")
	}
	if n, err := strconv.Atoi(name); err == nil {
		if n > 0 && n <= len(m.args) {
			return m.args[n-1]
		}
		return ""
	}
	return m.variables[name]
}

// set gives a variable its value. GRUB takes the parentheses off a device in root.
func (m *machine) set(name, value string) {
	if name == "root" && strings.HasPrefix(value, "(") && strings.HasSuffix(value, ")") {
		value = value[1 : len(value)-1]
	}
	m.variables[name] = value
}

func toStatus(ok bool) int {
	if ok {
		return 0
	}
	return 1
}

// maxDevice is longer than the name of any device, also of a volume of LVM. A script can make names of a megabyte,
// and look for them in each word that it tests.
const maxDevice = 600

// tables are the kinds of partition tables in names of devices.
var tables = strings.NewReplacer("gpt", "", "msdos", "")

// volume finds a file system by a device's name, as in (hd0,gpt1)/file. GRUB takes
// partitions without the kind of their table too.
func (m *machine) volume(name string) loader.Volume {
	if len(name) > maxDevice {
		return nil
	}
	name = tables.Replace(name)
	i := slices.IndexFunc(m.volumes, func(v loader.Volume) bool { return tables.Replace(v.Name()) == name })
	if i < 0 {
		return nil
	}
	return m.volumes[i]
}

// text reads a file. One that turns out to be unreadable costs the same.
func (m *machine) text(r loader.Ref) (string, error) {
	return r.Text(func(bytes int) error { return m.take(1, bytes) })
}

// ref is the file that a path means: on the device in front of it, or on root.
func (m *machine) ref(path string) loader.Ref {
	device := m.variables["root"]
	if rest, ok := strings.CutPrefix(path, "("); ok {
		device, path, _ = strings.Cut(rest, ")")
	}
	return loader.Ref{Volume: m.volume(device), Path: path}
}
