package grub

import (
	"errors"
	"strconv"
	"strings"

	"ringo/boot/loader"
)

// idle are commands that do nothing here and succeed.
var idle = map[string]bool{
	"rmmod": true, "export": true, "echo": true, "true": true, ":": true, "loadfont": true, "gettext": true,
	"terminal_input": true, "terminal_output": true, "terminfo": true, "serial": true, "clear": true, "cls": true,
	"background_image": true, "background_color": true, "password": true, "password_pbkdf2": true, "sleep": true,
	"play": true, "setparams": true, "hiddenentry": true, "devicetree": true,
}

// command runs one command and gives its status. An error ends all of it: what GRUB only
// complains about is a status.
func (m *machine) command(words []string, block []command) (int, error) {
	name, args := words[0], words[1:]
	if f, ok := m.functions[name]; ok {
		return m.call(f, args)
	}
	if idle[name] {
		return 0, nil
	}
	switch name {
	case "insmod":
		m.wildcards = m.wildcards || len(args) > 0 && args[0] == "regexp"
		return 0, nil
	case "set":
		for _, a := range args {
			if key, value, ok := strings.Cut(a, "="); ok {
				m.set(key, value)
			}
		}
		return 0, nil
	case "unset":
		for _, a := range args {
			delete(m.variables, a)
		}
		return 0, nil
	case "[":
		return toStatus(m.test(args)), nil
	case "test":
		return toStatus(m.test(append(args, "]"))), nil
	case "increment", "decrement":
		return m.count(name, args)
	case "search", "search.fs_uuid", "search.fs_label", "search.file":
		return toStatus(m.search(name, args)), nil
	case "load_env":
		return m.loadEnv(args)
	case "save_env":
		m.saveEnv(args)
		return 0, nil
	case "menuentry", "submenu":
		return 0, m.add(name == "submenu", args, block)
	case "blscfg":
		return 0, m.specified()
	case "source", ".", "configfile", "normal":
		return m.source(name, args)
	case "linux", "linux16", "linuxefi":
		return m.linux(args)
	case "initrd", "initrd16", "initrdefi":
		m.choice.Initrd = nil
		for _, a := range args {
			m.choice.Initrd = append(m.choice.Initrd, m.ref(a))
		}
		return 0, nil
	case "return", "break", "continue":
		m.leave = name
		if len(args) > 0 {
			m.status, _ = strconv.Atoi(args[0])
		}
		return m.status, nil
	case "boot", "exit", "halt", "reboot", "fwsetup", "chainloader":
		if len(args) > 0 && name == "fwsetup" { // it only asks whether there is such a thing
			return 1, nil
		}
		m.leave = "boot"
		return 0, nil
	}
	if key, value, ok := strings.Cut(name, "="); ok && key != "" {
		m.set(key, value)
		return 0, nil
	}
	return 1, nil // GRUB says that there is no such command, and goes on
}

// count adds one to a variable, or takes one away.
func (m *machine) count(name string, args []string) (int, error) {
	if len(args) != 1 {
		return 1, nil
	}
	n, _ := strconv.Atoi(m.variables[args[0]])
	if name == "increment" {
		n++
	} else {
		n--
	}
	m.set(args[0], strconv.Itoa(n))
	return 0, nil
}

// search looks for a file system and notes its device in a variable.
func (m *machine) search(name string, args []string) bool {
	by, to, wanted := strings.TrimPrefix(name, "search"), "root", []string{}
	for i := 0; i < len(args); i++ {
		a := args[i]
		value, has := "", false
		if strings.HasPrefix(a, "--") {
			a, value, has = strings.Cut(a, "=")
		}
		switch a {
		case "-f", "--file":
			by = ".file"
		case "-l", "--label":
			by = ".fs_label"
		case "-u", "--fs-uuid":
			by = ".fs_uuid"
		case "-s", "--set":
			if has {
				to = value
			} else if a == "-s" || i+2 < len(args) { // the last word is what is looked for
				i++
				to = args[min(i, len(args)-1)]
			}
		case "-n", "--no-floppy":
		case "-h", "--hint":
			if !has {
				i++
			}
		default:
			if !strings.HasPrefix(a, "--hint") {
				wanted = append(wanted, a)
			}
		}
	}
	if len(wanted) == 0 {
		return false
	}
	if strings.HasPrefix(name, "search.") && len(wanted) > 1 {
		to = wanted[1]
	}
	for _, v := range m.volumes {
		if m.matches(v, by, wanted[0]) {
			m.set(to, v.Name())
			return true
		}
	}
	return false
}

func (m *machine) matches(v loader.Volume, by, wanted string) bool {
	switch by {
	case ".fs_uuid":
		return strings.EqualFold(v.UUID(), wanted)
	case ".fs_label":
		return v.Label() == wanted
	}
	_, err := v.Open(wanted)
	return err == nil
}

// source runs another file: instead of this one (configfile) or as a part of it.
func (m *machine) source(name string, args []string) (int, error) {
	if len(args) == 0 {
		if name != "normal" {
			return 1, nil
		}
		args = []string{m.variables["prefix"] + "/grub.cfg"}
	}
	ref := m.ref(args[0])
	text, err := m.text(ref)
	if errors.Is(err, loader.ErrLimit) {
		return 1, err
	}
	if err != nil {
		return 1, nil
	}
	list, err := m.parse(text)
	if err != nil {
		return 1, err
	}
	if name == "source" || name == "." {
		return m.call(list, m.args)
	}
	m.menu = &menu{}
	m.locate(ref)
	status, err := m.call(list, nil)
	m.leave = "boot"
	return status, err
}

// linux notes the kernel with its command line. GRUB puts the kernel's name in front, and
// quotes words that have spaces.
func (m *machine) linux(args []string) (int, error) {
	if len(args) == 0 {
		return 1, nil
	}
	line := make([]string, len(args))
	for i, a := range args {
		a = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `'`, `\'`).Replace(a)
		if strings.Contains(a, " ") {
			a = `"` + a + `"`
		}
		line[i] = a
	}
	line[0] = "BOOT_IMAGE=" + line[0]
	m.choice.Kernel, m.choice.Initrd, m.choice.Cmdline = m.ref(args[0]), nil, strings.Join(line, " ")
	return 0, nil
}
