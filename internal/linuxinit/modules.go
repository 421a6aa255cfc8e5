package linuxinit

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Modules loads the kernel modules of an initramfs that cmd/mkdrivers has made. It is for one goroutine.
type Modules struct {
	// Parameters has the parameters of some modules.
	Parameters map[string]string
	// Companions are what a module would have modprobe load: there is none. They are loaded before it.
	Companions map[string][]string
	// Insert loads one module. Tests replace it.
	Insert func(name string) error

	needs  map[string][]string
	loaded map[string]bool
}

// ReadModules reads the list of the modules in a folder. That has each module as NAME.ko or NAME.ko.xz, and the file
// "needs" with a line for each: its name, then all to load for it, in order.
func ReadModules(dir string) (*Modules, error) {
	needs, err := os.ReadFile(filepath.Join(dir, "needs"))
	if err != nil {
		return nil, err
	}
	m := &Modules{needs: map[string][]string{}, loaded: map[string]bool{}}
	for line := range strings.Lines(string(needs)) {
		names := strings.Fields(line)
		m.needs[names[0]] = names[1:]
	}
	m.Insert = func(name string) error { return insert(filepath.Join(dir, name), m.Parameters[name]) }
	return m, nil
}

// Load loads modules with all that they need.
func (m *Modules) Load(names ...string) error {
	for _, name := range names {
		if m.needs[name] == nil {
			return fmt.Errorf("the pack has no module %s", name)
		}
		for _, n := range m.needs[name] {
			if m.loaded[n] {
				continue
			}
			if err := m.Load(m.Companions[n]...); err != nil {
				return err
			}
			if err := m.Insert(n); err != nil {
				return fmt.Errorf("module %s: %w", n, err)
			}
			m.loaded[n] = true
		}
	}
	return nil
}
