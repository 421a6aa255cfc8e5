package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

func main() {
	out := flag.String("o", "", "folder to write to")
	version := flag.String("version", "", "version (default: that of the sources)")
	here := flag.Bool("here", false, "build ringoctl for this PC alone and no provider, which is faster")
	provider := flag.Bool("provider", false, "build only the provider for OpenTofu")
	flag.Parse()
	if *out == "" || flag.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "usage: mkdist [-here] [-provider] [-version VERSION] -o DIR")
		os.Exit(2)
	}
	if *here {
		systems = []program{{system: runtime.GOOS, arch: runtime.GOARCH}}
	}
	var parts []func(*release) ([]product, error)
	if !*provider {
		parts = append(parts, (*release).products)
	}
	if *provider || !*here {
		parts = append(parts, (*release).providers)
	}
	if err := run(*out, *version, parts); err != nil {
		fmt.Fprintln(os.Stderr, "mkdist:", err)
		os.Exit(1)
	}
}

// run makes everything anew in the folder out, which has nothing else afterwards.
func run(out, version string, parts []func(*release) ([]product, error)) error {
	r, err := newRelease(version)
	if err != nil {
		return err
	}
	var all []product
	for _, part := range parts {
		made, err := part(r)
		if err != nil {
			return err
		}
		all = append(all, made...)
	}
	if err := os.RemoveAll(out); err != nil {
		return err
	}
	var sums strings.Builder
	for _, p := range all {
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(p.data), p.name)
		fmt.Printf("%s: %d bytes\n", filepath.Join(out, p.name), len(p.data))
		if err := os.MkdirAll(filepath.Dir(filepath.Join(out, p.name)), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(out, p.name), p.data, 0o644); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(out, "SHA256SUMS"), []byte(sums.String()), 0o644)
}

// product is one of the files that are given away.
type product struct {
	name string
	data []byte
}

// products makes all of them but the provider.
func (r *release) products() ([]product, error) {
	programs, err := r.buildPrograms()
	if err != nil {
		return nil, err
	}
	c, err := r.collect(programs)
	if err != nil {
		return nil, err
	}
	deb, err := r.deb(c.installed())
	if err != nil {
		return nil, err
	}
	rest, err := r.tar(c.portable())
	if err != nil {
		return nil, err
	}
	all := []product{{"ringo_" + r.version + "_amd64.deb", deb}, {"ringo-" + r.version + ".tar.gz", rest}}
	for _, p := range programs {
		pack, end := r.tar, ".tar.gz"
		if p.system == "windows" {
			pack, end = r.zip, ".zip"
		}
		name := fmt.Sprintf("ringoctl-%s-%s-%s", r.version, p.name(), p.arch)
		data, err := pack(below(name, c.forPC(p)))
		if err != nil {
			return nil, err
		}
		all = append(all, product{name + end, data})
	}
	// An operator approves these by their checksums, so SHA256SUMS has them too.
	for _, f := range c.share {
		if slices.Contains([]string{"ringo", "ringo.drivers", "ringo-stock.iso"}, f.name) {
			all = append(all, product{f.name, f.data})
		}
	}
	used, err := materials()
	if err != nil {
		return nil, err
	}
	bill, err := r.billOfMaterials(all, used)
	return append(all, product{"ringo-" + r.version + ".spdx.json", bill}), err
}
