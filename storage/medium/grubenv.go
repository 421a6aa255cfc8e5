package medium

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"ringo/storage/block"
)

// GRUB's environment block: lines of NAME=VALUE, padded with number signs.
const (
	envSize   = 1024
	envHeader = "# GRUB Environment Block\n"
	// The variables that grub.cfg reads: the default slot, and a slot to boot once. GRUB clears the
	// second before it boots.
	varDefault = "slot"
	varOnce    = "once"
	// varMenu is how many seconds the stock image shows its boot menu.
	varMenu = "menu"
)

// Try selects a slot for the next boot only.
func (m *Medium) Try(slot int) error {
	return m.change(func(v []string) []string { return append(without(v, varOnce), varOnce+"="+Slots[slot]) })
}

// Keep makes a slot the default.
func (m *Medium) Keep(slot int) error {
	return m.change(func(v []string) []string {
		return append(without(without(v, varOnce), varDefault), varDefault+"="+Slots[slot])
	})
}

// EndTrial undoes Try.
func (m *Medium) EndTrial() error {
	if v, err := m.variables(); err != nil || valueOf(v, varOnce, "") == "" {
		return err
	}
	return m.change(func(v []string) []string { return without(v, varOnce) })
}

// Default returns the default slot.
func (m *Medium) Default() (string, error) {
	v, err := m.variables()
	return valueOf(v, varDefault, Slots[0]), err
}

// Next returns the slot of the next boot.
func (m *Medium) Next() (string, error) {
	v, err := m.variables()
	return valueOf(v, varOnce, valueOf(v, varDefault, Slots[0])), err
}

func valueOf(variables []string, name, otherwise string) string {
	for _, v := range variables {
		if value, ok := strings.CutPrefix(v, name+"="); ok && value != "" {
			return value
		}
	}
	return otherwise
}

func without(variables []string, name string) []string {
	return slices.DeleteFunc(variables, func(v string) bool { return strings.HasPrefix(v, name+"=") })
}

func (m *Medium) variables() ([]string, error) {
	b := make([]byte, envSize)
	if _, err := block.Reader(m.disk).ReadAt(b, int64(m.env.at)); err != nil {
		return nil, err
	}
	rest, ok := bytes.CutPrefix(b, []byte(envHeader))
	if !ok {
		return nil, fmt.Errorf("%w: GRUB's note does not begin as one", ErrNone)
	}
	var all []string
	for line := range strings.Lines(string(rest)) {
		if !strings.HasPrefix(line, "#") { // the padding, or grub-editenv's comment before the variables
			all = append(all, strings.TrimSuffix(line, "\n"))
		}
	}
	return all, nil
}

// change rewrites the environment block in one write.
func (m *Medium) change(f func([]string) []string) error {
	v, err := m.variables()
	if err != nil {
		return err
	}
	text := envHeader
	for _, line := range f(v) {
		text += line + "\n"
	}
	if len(text) > envSize {
		return fmt.Errorf("%w: GRUB's note is full", ErrNone)
	}
	return m.write(m.env, []byte(text+strings.Repeat("#", envSize-len(text))))
}
