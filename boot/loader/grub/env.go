package grub

import (
	"errors"
	"maps"
	"strings"

	"ringo/boot/loader"
)

// Saved is what a configuration has saved for the next start. GRUB writes it to the file grubenv. Here the disk stays
// as it is, and whoever starts the VM keeps the value. A VM that has not started yet has the zero value.
type Saved struct {
	stamp  string            // of grubenv, when it was read last
	disk   map[string]string // what it had
	values map[string]string // what was saved since
	// rewrites says that the guest writes the file in each of its starts, as Ubuntu does.
	rewrites bool
}

// Marks of grubenv, which always has the same size.
const (
	envHead = "# GRUB Environment Block"
	envSize = 1024
)

const (
	// recordfail is a function that notes a start. The guest deletes the note.
	recordfail = "recordfail"
	// initrdfail notes that a start without an initial RAM disk has failed.
	initrdfail = "initrdfail"
	// nextEntry is what the user has chosen for one start.
	nextEntry = "next_entry"
)

// merge puts what was saved over what the disk has. What the guest has changed since
// counts. If it has written the same once more, somebody has chosen the same entry for one
// start again.
func (s *Saved) merge(stamp string, disk map[string]string) map[string]string {
	if stamp != s.stamp && !s.rewrites && maps.Equal(disk, s.disk) {
		delete(s.values, nextEntry)
	}
	for name := range s.values {
		if disk[name] != s.disk[name] {
			delete(s.values, name)
		}
	}
	s.stamp, s.disk = stamp, maps.Clone(disk)
	maps.Copy(disk, s.values)
	return disk
}

// loadEnv sets the variables of grubenv or of another file, perhaps only some of them.
func (m *machine) loadEnv(args []string) (int, error) {
	path, only := m.variables["prefix"]+"/grubenv", map[string]bool{}
	for i := 0; i < len(args); i++ {
		switch file, ok := strings.CutPrefix(args[i], "--file="); {
		case ok:
			path = file
		case (args[i] == "-f" || args[i] == "--file") && i+1 < len(args):
			i++
			path = args[i]
		case !strings.HasPrefix(args[i], "-"):
			only[args[i]] = true
		}
	}
	ref := m.ref(path)
	f, err := ref.Open()
	if err != nil || f.Size() > 64*envSize {
		return 1, nil
	}
	text, err := m.text(ref)
	if errors.Is(err, loader.ErrLimit) {
		return 1, err
	}
	if err != nil || !strings.HasPrefix(text, envHead) {
		return 1, nil
	}
	values := parseEnv(text)
	if m.env == "" { // the first one belongs to the menu; others are only read
		m.env = ref.Path
	}
	if s, ok := f.(loader.Stamped); ok && m.env == ref.Path {
		values = m.saved.merge(s.Stamp(), values)
	}
	for name, value := range values {
		if len(only) == 0 || only[name] {
			m.set(name, value)
		}
	}
	return 0, nil
}

// parseEnv reads lines of NAME=VALUE, in which a backslash keeps the next character.
func parseEnv(text string) map[string]string {
	values := map[string]string{}
	for text != "" {
		var line strings.Builder
		i := 0
		for ; i < len(text) && text[i] != '\n'; i++ {
			if text[i] == '\\' && i+1 < len(text) {
				i++
			}
			line.WriteByte(text[i])
		}
		text = text[min(i+1, len(text)):]
		if name, value, ok := strings.Cut(line.String(), "="); ok && !strings.HasPrefix(name, "#") {
			values[name] = value
		}
	}
	return values
}

// saveEnv notes variables, as many as grubenv has room for.
func (m *machine) saveEnv(names []string) {
	for _, name := range names {
		if name == initrdfail || strings.HasPrefix(name, "-") {
			continue
		}
		size := len(name) + len(m.variables[name])
		for other, value := range m.saved.values {
			size += len(other) + len(value)
		}
		if size > envSize {
			continue
		}
		if m.saved.values == nil {
			m.saved.values = map[string]string{}
		}
		m.saved.values[name] = m.variables[name]
	}
}
