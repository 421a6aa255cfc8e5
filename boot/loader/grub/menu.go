package grub

import (
	"fmt"
	"path"
	"strconv"
	"strings"

	"ringo/boot/loader"
)

// Choose runs a configuration and gives what its default entry starts. The volumes are
// all that the disk has.
func Choose(config loader.Ref, volumes []loader.Volume, saved *Saved) (*loader.Choice, error) {
	m := &machine{volumes: volumes, saved: saved, functions: map[string][]command{}, variables: map[string]string{
		"grub_platform": "pc", "grub_cpu": "i386", "root": config.Volume.Name(),
	}}
	for _, feature := range []string{"menuentry_id", "timeout_style", "platform_search_hint", "all_video_module", "default_font_path", "200_final"} {
		m.set("feature_"+feature, "y")
	}
	m.locate(config)
	text, err := m.text(config)
	if err != nil {
		return nil, err
	}
	list, err := m.parse(text)
	if err == nil {
		m.menu = &menu{}
		_, err = m.call(list, nil)
	}
	_, saved.rewrites = m.functions[recordfail]
	if err == nil && m.choice.Kernel.Path == "" {
		err = m.start()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", config.Path, err)
	}
	return &m.choice, nil
}

// locate sets the variables that tell a configuration where it lies.
func (m *machine) locate(config loader.Ref) {
	folder := "(" + config.Volume.Name() + ")" + path.Dir(config.Path)
	m.set("prefix", folder)
	m.set("config_directory", folder)
	m.set("config_file", "("+config.Volume.Name()+")"+config.Path)
}

// add puts an entry into the menu.
func (m *machine) add(submenu bool, args []string, block []command) error {
	e := entry{submenu: submenu, block: block}
	for i := 0; i < len(args); i++ {
		switch a := args[i]; {
		case a == "--id" || a == "--class" || a == "--users" || a == "--hotkey" || a == "--source":
			i++
			if a == "--id" && i < len(args) {
				e.id = args[i]
			}
		case strings.HasPrefix(a, "--id="):
			e.id = strings.TrimPrefix(a, "--id=")
		case strings.HasPrefix(a, "--"):
		default:
			e.args = append(e.args, a)
		}
	}
	if len(e.args) > 0 {
		e.title = e.args[0]
	}
	return m.append(e)
}

func (m *machine) append(e entry) error {
	if len(m.menu.entries) == maxMenu {
		return fmt.Errorf("%w: a menu of more than %d entries", loader.ErrLimit, maxMenu)
	}
	m.menu.entries = append(m.menu.entries, e)
	return nil
}

// start runs the default entry, which may lead to another menu.
func (m *machine) start() error {
	for chosen := ""; ; {
		if err := m.take(1, len(chosen)+len(m.variables["default"])); err != nil {
			return err
		}
		if len(m.menu.entries) == 0 {
			return fmt.Errorf("%w: its menu is empty", loader.ErrConfig)
		}
		first, rest := divide(m.variables["default"])
		e := m.menu.find(first)
		m.set("default", rest)
		chosen += e.name()
		if e.submenu {
			chosen += ">"
		}
		m.set("chosen", chosen)
		last := m.menu
		if e.submenu {
			m.menu = &menu{}
		}
		if err := m.enter(e); err != nil {
			return fmt.Errorf("entry %.200q: %w", e.title, err)
		}
		switch {
		case m.choice.Kernel.Path != "":
			m.choice.Title = e.title
			return nil
		case m.menu == last:
			return fmt.Errorf("%w: the entry %.200q, which it starts by default, loads no Linux kernel", loader.ErrConfig, e.title)
		}
	}
}

// enter runs an entry's script. Ubuntu's images try a start without an initial RAM disk
// first, and note that this has failed when it has. What is noted makes the next start the
// one that always works, so it is taken at once.
func (m *machine) enter(e *entry) error {
	if e.made != nil {
		m.choice = *e.made
		return nil
	}
	before := m.variables[initrdfail]
	m.leave = ""
	if _, err := m.call(e.block, e.args); err != nil {
		return err
	}
	if m.choice.Kernel.Path == "" || len(m.choice.Initrd) > 0 || before != "" {
		return nil
	}
	first := m.choice
	m.set(initrdfail, "1")
	m.leave = ""
	_, err := m.call(e.block, e.args)
	if len(m.choice.Initrd) == 0 {
		m.choice = first
	}
	return err
}

func (e *entry) name() string {
	if e.id != "" {
		return e.id
	}
	return e.title
}

// divide takes the first part off a default such as "1>2". Two signs are one that belongs
// to a title.
func divide(s string) (first, rest string) {
	for i := 0; i < len(s); i++ {
		if s[i] != '>' {
			continue
		}
		if i+1 < len(s) && s[i+1] == '>' {
			i++
			continue
		}
		first, rest = s[:i], s[i+1:]
		return strings.ReplaceAll(first, ">>", ">"), rest
	}
	return strings.ReplaceAll(s, ">>", ">"), ""
}

// find gives the entry with a number, a name or a title. Without one it is the first.
func (n *menu) find(what string) *entry {
	if i, err := strconv.Atoi(strings.TrimSpace(what)); err == nil && i >= 0 && i < len(n.entries) {
		return &n.entries[i]
	}
	for i := range n.entries {
		if e := &n.entries[i]; what != "" && (e.id == what || e.title == what) {
			return e
		}
	}
	return &n.entries[0]
}
