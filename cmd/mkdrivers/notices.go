package main

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const preface = `Ringo's driver pack

This pack is a separate work from Ringo. It holds Debian's Linux kernel and some of its modules,
unmodified, under the GNU General Public License, version 2; firmware from Debian's archive
non-free-firmware, under the terms below; Debian's programs lvm and blkid with their libraries,
unmodified, under the terms below; and Ringo's programs cmd/driverinit and cmd/filesinit with their
libraries.

Whoever distributes the pack must offer the source of the kernel and of Debian's programs and
libraries with it. Each package's section says how to get that.
https://snapshot.debian.org keeps all versions.
`

// notices returns the licences of all that is in the pack.
func notices(from string, programs ...string) ([]byte, error) {
	type notice struct{ title, file string }
	all := []notice{
		{"The GNU General Public License, version 2", "/usr/share/common-licenses/GPL-2"},
		{"The GNU Lesser General Public License, version 2.1", "/usr/share/common-licenses/LGPL-2.1"},
		{"cmd/driverinit and cmd/filesinit", "LICENSE"},
	}
	packages, err := os.ReadFile(filepath.Join(from, "packages"))
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(packages)) {
		f := strings.Fields(line)
		if len(f) != 4 {
			return nil, fmt.Errorf("%s/packages: %q is not a package and its source, with their versions", from, line)
		}
		title := fmt.Sprintf("Debian's package %s %s; its source: apt-get source %s=%s", f[0], f[1], f[2], f[3])
		all = append(all, notice{title, filepath.Join(from, "usr/share/doc", f[0], "copyright")})
	}
	commands := map[string][]string{} // of the go command, which print the folder of a title
	for _, program := range programs {
		info, err := buildinfo.ReadFile(program)
		if err != nil {
			return nil, err
		}
		commands[info.GoVersion] = []string{"env", "GOROOT"}
		for _, m := range info.Deps {
			commands[m.Path+" "+m.Version] = []string{"list", "-m", "-f", "{{.Dir}}", m.Path}
		}
	}
	for _, title := range slices.Sorted(maps.Keys(commands)) {
		dir, err := exec.Command("go", commands[title]...).Output()
		if err != nil {
			return nil, fmt.Errorf("the folder of %s: %w", title, err)
		}
		all = append(all, notice{title, filepath.Join(strings.TrimSpace(string(dir)), "LICENSE")})
	}
	text := bytes.NewBufferString(preface)
	first := map[string]string{} // the title under which a text is
	for _, n := range all {
		content, err := os.ReadFile(n.file)
		if err != nil {
			return nil, err
		}
		if title, ok := first[string(content)]; ok {
			content = fmt.Appendf(nil, "The same text as under: %s\n", title)
		} else {
			first[string(content)] = n.title
		}
		fmt.Fprintf(text, "\n==== %s\n\n%s", n.title, content)
	}
	return text.Bytes(), nil
}
