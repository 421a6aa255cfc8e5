package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// content is what the products are made of.
type content struct {
	program  []byte // ringoctl for Debian's package
	manual   []byte
	shells   []file // completion, by the shell's name
	share    []file // image, demonstration, and what boots over the network
	docs     []file
	licences []byte
}

// collect reads what was built, and asks ringoctl for what it tells of itself.
func (r *release) collect(programs []program) (*content, error) {
	c := &content{program: programs[0].data}
	var err error
	if c.manual, err = ask(programs, "manual"); err != nil {
		return nil, err
	}
	for _, shell := range []string{"bash", "zsh", "fish"} {
		text, err := ask(programs, "completion", shell)
		if err != nil {
			return nil, err
		}
		c.shells = append(c.shells, file{name: shell, data: text})
	}
	for _, f := range []struct{ name, from string }{
		{"ringo", "build/ringo-release"}, {"demo.bundle", "build/demo.bundle"}, {"demo.img.gz", "build/demo.img.gz"},
		{"ringo.drivers", "build/ringo.drivers"}, {"ringo.drivers.txt", "build/ringo.drivers.txt"},
		{"ringo-stock.iso", "build/ringo-stock.iso"}, {"pxe/ringo.bundle", "build/alone.bundle"}, {"pxe/ringo.ipxe", "scripts/ringo.ipxe"},
		{"pxe/selftest.ipxe", "scripts/selftest.ipxe"},
	} {
		data, err := os.ReadFile(f.from)
		if err != nil {
			return nil, err
		}
		c.share = append(c.share, file{name: f.name, data: data})
	}
	c.share = append(c.share, file{name: "pxe/ringo", same: "ringo"}, file{name: "pxe/ringo.drivers", same: "ringo.drivers"})
	if c.licences, err = licences(); err != nil {
		return nil, err
	}
	return c, c.readDocs()
}

// readDocs reads the manual: the README, which is its table of contents, the pages, and the files that they link to.
func (c *content) readDocs() error {
	for _, root := range []string{"README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "docs", "LICENSE", "demo/tofu/main.tf"} {
		err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			data, err := os.ReadFile(path)
			c.docs = append(c.docs, file{name: filepath.ToSlash(path), data: data})
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// installed are the files of Debian's package, by their places on the PC.
func (c *content) installed() []file {
	places := map[string]string{
		"bash": "usr/share/bash-completion/completions/ringoctl",
		"zsh":  "usr/share/zsh/vendor-completions/_ringoctl",
		"fish": "usr/share/fish/vendor_completions.d/ringoctl.fish",
	}
	all := []file{
		{name: "usr/bin/ringoctl", data: c.program, runs: true},
		{name: "usr/share/man/man1/ringoctl.1.gz", data: squeeze(c.manual)},
		{name: "usr/share/doc/ringo/copyright", data: c.licences},
	}
	for _, s := range c.shells {
		all = append(all, file{name: places[s.name], data: s.data})
	}
	all = append(all, below("usr/share/doc/ringo", c.docs)...)
	return append(all, below("usr/share/ringo", c.share)...)
}

// portable are image, demonstration and documentation for any system. ringoctl finds
// them if it lies beside them.
func (c *content) portable() []file {
	all := append(slices.Clone(c.share), c.docs...)
	return below("ringo", append(all, file{name: "LICENSES", data: c.licences}))
}

// forPC are ringoctl and what belongs to it.
func (c *content) forPC(p program) []file {
	all := []file{
		{name: p.file(), data: p.data, runs: true},
		{name: "LICENSES", data: c.licences},
	}
	if p.system == "windows" {
		return all
	}
	all = append(all, file{name: "ringoctl.1", data: c.manual})
	return append(all, below("completion", c.shells)...)
}

// below puts files into a folder.
func below(folder string, files []file) []file {
	all := slices.Clone(files)
	for i := range all {
		f := &all[i]
		f.name = strings.TrimSuffix(folder, "/") + "/" + f.name
		if f.same != "" {
			f.same = strings.TrimSuffix(folder, "/") + "/" + f.same
		}
	}
	return all
}
