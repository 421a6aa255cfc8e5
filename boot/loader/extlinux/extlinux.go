package extlinux

import (
	"fmt"
	"strings"

	"ringo/boot/loader"
	"ringo/internal/limits"
)

// maxMenu is the longest menu in bytes, each of which can take a hundred in memory.
const maxMenu = limits.ExtlinuxConfig

// entry is what a LABEL begins.
type entry struct {
	name, title     string
	kernel, options string
	initrd          []string
}

// Choose returns what the default entry of a menu starts. Files are named from the menu's
// own folder on.
func Choose(config loader.Ref) (*loader.Choice, error) {
	text, err := config.Text(func(bytes int) error {
		if bytes > maxMenu {
			return fmt.Errorf("%w: a menu of %d bytes, and the limit is %d", loader.ErrLimit, bytes, maxMenu)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	entries, wanted := read(text)
	var chosen *entry
	for i := range entries {
		e := &entries[i]
		if e.kernel != "" && (chosen == nil || strings.EqualFold(e.name, wanted)) {
			chosen = e
		}
	}
	if chosen == nil {
		return nil, fmt.Errorf("%s: %w: no entry has a Linux kernel", config.Path, loader.ErrConfig)
	}
	c := &loader.Choice{Title: chosen.title, Kernel: config.Beside(chosen.kernel)}
	line := []string{"BOOT_IMAGE=" + chosen.kernel}
	for _, word := range strings.Fields(chosen.options) {
		if files, ok := strings.CutPrefix(word, "initrd="); ok {
			chosen.initrd = strings.Split(files, ",")
		}
		line = append(line, word)
	}
	for _, name := range chosen.initrd {
		c.Initrd = append(c.Initrd, config.Beside(name))
	}
	c.Cmdline = strings.Join(line, " ")
	return c, nil
}

// read parses a menu, and returns the name of the entry to boot. An entry that is marked in the menu wins over DEFAULT,
// which may name the menu's own program.
func read(text string) (entries []entry, wanted string) {
	marked, options := "", ""
	e := &entry{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.ReplaceAll(strings.TrimSpace(line), "\t", " "), " ")
		value = strings.TrimSpace(value)
		switch strings.ToUpper(key) {
		case "DEFAULT":
			wanted = value
		case "LABEL":
			entries = append(entries, entry{name: value, title: value, options: options})
			e = &entries[len(entries)-1]
		case "LINUX", "KERNEL":
			if !strings.HasSuffix(value, ".c32") {
				e.kernel = value
			}
		case "INITRD":
			e.initrd = strings.Split(value, ",")
		case "APPEND":
			e.options = value
			if len(entries) == 0 {
				options = value
			}
			if value == "-" {
				e.options = ""
			}
		case "MENU":
			switch what, title, _ := strings.Cut(value, " "); strings.ToUpper(what) {
			case "DEFAULT":
				marked = e.name
			case "LABEL":
				e.title = strings.ReplaceAll(strings.TrimSpace(title), "^", "")
			}
		}
	}
	if marked != "" {
		wanted = marked
	}
	return entries, wanted
}
