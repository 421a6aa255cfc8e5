package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"ringo/boot/firmware"
)

// linux tells about the part of the demonstration that is not built from Go.
const linux = `The bundles hold the Linux kernel of Debian's package %s, and drivers of it. It is
under the GNU General Public License, version 2. Its source is Debian's source package
"linux" of that version, which Debian's archive of all packages that there were keeps.
`

// licences is the text about who has written what is given away, and on which terms.
func licences() ([]byte, error) {
	var b bytes.Buffer
	kernel, err := os.ReadFile("build/cache/vmlinuz-cloud.version")
	if err != nil {
		return nil, err
	}
	_, pack, _ := strings.Cut(strings.TrimSpace(string(kernel)), " ")
	fmt.Fprintf(&b, "Ringo is under the Apache License, version 2.0. Parts of it are by others:\ntheir licences follow.\n\n"+linux, pack)
	root, err := goCommand(".", "linux", "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	for _, f := range [][2]string{
		{"Ringo", "LICENSE"}, {"Go", filepath.Join(root[0], "LICENSE")}, {"xterm.js", "frontend/web/static/xterm/LICENSE"},
		{"noVNC", "frontend/web/static/novnc/LICENSE"}, {"Preact, uPlot and yaml", "frontend/web/static/app/LICENSE"},
		{"pci.ids", "internal/pcinames/LICENSE"},
		{"The reference implementation of TPM 2.0", "devices/tpm/translated/LICENSE"},
	} {
		if err := addLicence(&b, f[0], f[1]); err != nil {
			return nil, err
		}
	}
	fmt.Fprintf(&b, "\n%s\nFirmware for guests\n\n", strings.Repeat("=", 80))
	ofFirmware, err := firmware.Open(firmware.Licences)
	if err == nil {
		_, err = b.ReadFrom(ofFirmware)
	}
	if err != nil {
		return nil, err
	}
	all, err := modules()
	if err != nil {
		return nil, err
	}
	err = addModules(&b, all)
	return b.Bytes(), err
}

// addLicence appends a file under a title.
func addLicence(b *bytes.Buffer, title, path string) error {
	text, err := os.ReadFile(path)
	fmt.Fprintf(b, "\n%s\n%s\n\n%s\n", strings.Repeat("=", 80), title, bytes.TrimSpace(text))
	return err
}

// addModules appends the licences of modules, each given in moduleForm.
func addModules(b *bytes.Buffer, all []string) error {
	for _, m := range all {
		name, dir, _ := strings.Cut(m, "\t")
		texts, err := terms(dir)
		if err != nil {
			return err
		}
		if len(texts) == 0 {
			return fmt.Errorf("found no licence of %s in %s", name, dir)
		}
		for _, t := range texts {
			if err := addLicence(b, name, t); err != nil {
				return err
			}
		}
	}
	return nil
}

// usual are the names of files with licences, and with what they want to be told.
var usual = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice)(\.\w+)?$`)

// terms finds these files of a module.
func terms(dir string) (all []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if usual.MatchString(e.Name()) && !e.IsDir() {
			all = append(all, filepath.Join(dir, e.Name()))
		}
	}
	return all, err
}

// moduleForm has go list print a package's module with its folder.
const moduleForm = "{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}\t{{.Dir}}{{end}}{{end}}"

// modules lists the Go modules that are linked into the distributed programs,
// each with its folder.
func modules() (all []string, err error) {
	for _, of := range []struct{ dir, system, packages string }{
		{".", "linux", "./cmd/ringo"}, {".", "linux", "./cmd/ringoctl"}, {".", "windows", "./cmd/ringoctl"},
		{"qemu-tests/initramfs/commands", "linux", "tool"},
	} {
		// The demonstration's shell is built with this tag.
		lines, err := goCommand(of.dir, of.system, "list", "-tags", "goshsmall", "-deps", "-f", moduleForm, of.packages)
		if err != nil {
			return nil, err
		}
		all = append(all, lines...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// goCommand runs the go command in a folder, for a system, and gives its lines.
func goCommand(dir, system string, args ...string) ([]string, error) {
	c := exec.Command("go", args...)
	c.Dir = dir
	c.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+system, "GOARCH=amd64")
	out, err := c.Output()
	if err != nil {
		return nil, fmt.Errorf("go %q: %w", args, err)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), nil
}
