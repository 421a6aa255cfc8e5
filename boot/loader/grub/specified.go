package grub

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/boot/loader"
	"ringo/internal/limits"
)

// maxEntries is how many files of a folder are read as entries.
const maxEntries = limits.BootEntries

// specified adds the entries of the Boot Loader Specification that lie on the disk, the
// newest first, as the command blscfg of Fedora's GRUB does.
func (m *machine) specified() error {
	for _, device := range []string{m.variables["boot"], m.variables["root"]} {
		for _, folder := range []string{"/loader/entries", "/boot/loader/entries"} {
			v := m.volume(device)
			if v == nil {
				continue
			}
			names, err := v.List(folder)
			names = slices.DeleteFunc(names, func(n string) bool { return !strings.HasSuffix(n, ".conf") })
			if err != nil || len(names) == 0 {
				continue
			}
			if len(names) > maxEntries {
				return fmt.Errorf("%w: %s has %d entries", loader.ErrLimit, folder, len(names))
			}
			slices.SortFunc(names, func(a, b string) int { return compareVersions(b, a) })
			for _, name := range names {
				if err := m.specify(loader.Ref{Volume: v, Path: folder + "/" + name}, strings.TrimSuffix(name, ".conf")); err != nil {
					return err
				}
			}
			return nil
		}
	}
	return nil
}

// specify adds the entry of one file.
func (m *machine) specify(file loader.Ref, id string) error {
	text, err := m.text(file)
	if errors.Is(err, loader.ErrLimit) {
		return err
	}
	if err != nil {
		return nil // GRUB leaves it out
	}
	e, kernel, options := entry{id: id, title: id, made: &loader.Choice{}}, "", []string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.ReplaceAll(strings.TrimSpace(line), "\t", " "), " ")
		if value, err = m.fill(value); err != nil {
			return err
		}
		switch key {
		case "title":
			e.title = value
		case "linux":
			kernel = value
		case "options":
			options = append(options, value)
		case "initrd":
			for _, name := range strings.Fields(value) {
				e.made.Initrd = append(e.made.Initrd, loader.Ref{Volume: file.Volume, Path: name})
			}
		}
	}
	if kernel == "" {
		return nil
	}
	e.made.Kernel = loader.Ref{Volume: file.Volume, Path: kernel}
	e.made.Cmdline = strings.TrimSpace("BOOT_IMAGE=(" + file.Volume.Name() + ")" + kernel + " " + strings.Join(options, " "))
	return m.append(e)
}

// fill puts the values of variables into a line.
func (m *machine) fill(line string) (string, error) {
	l := &lexer{text: strings.TrimSpace(line)}
	var b strings.Builder
	for l.at < len(l.text) {
		n := strings.IndexByte(l.text[l.at:], '$')
		if n < 0 {
			n = len(l.text) - l.at
		}
		part := l.text[l.at:][:n]
		l.at += n
		if n == 0 {
			if p := l.variable(true); p.variable {
				part = m.value(p.text)
			} else {
				part = p.text
			}
		}
		if err := m.take(0, len(part)); err != nil {
			return "", err
		}
		b.WriteString(part)
	}
	return b.String(), nil
}

// compareVersions compares names as RPM does versions: by runs of digits, as numbers, and
// of letters. Digits are newer than letters, and what is longer is newer, but for what
// follows a "~".
func compareVersions(a, b string) int {
	a, b = strings.TrimSuffix(a, ".conf"), strings.TrimSuffix(b, ".conf")
	digit := func(c byte) bool { return c >= '0' && c <= '9' }
	letter := func(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }
	skip := func(s string) string {
		return strings.TrimLeftFunc(s, func(r rune) bool { return r != '~' && (r > 127 || !digit(byte(r)) && !letter(byte(r))) })
	}
	run := func(s string, is func(byte) bool) int {
		n := 0
		for n < len(s) && is(s[n]) {
			n++
		}
		return n
	}
	for {
		a, b = skip(a), skip(b)
		switch early, late := strings.HasPrefix(a, "~"), strings.HasPrefix(b, "~"); {
		case early && late:
			a, b = a[1:], b[1:]
			continue
		case early:
			return -1
		case late:
			return 1
		}
		if a == "" || b == "" {
			return len(a) - len(b)
		}
		is := letter
		if digit(a[0]) {
			is = digit
		}
		n, k := run(a, is), run(b, is)
		if k == 0 { // one has digits, the other letters
			if digit(a[0]) {
				return 1
			}
			return -1
		}
		x, y := a[:n], b[:k]
		if digit(a[0]) {
			x, y = strings.TrimLeft(x, "0"), strings.TrimLeft(y, "0")
			if len(x) != len(y) {
				return len(x) - len(y)
			}
		}
		if c := strings.Compare(x, y); c != 0 {
			return c
		}
		a, b = a[n:], b[k:]
	}
}
