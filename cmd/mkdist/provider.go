package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	providerName   = "terraform-provider-ringo"
	providerModule = "cmd/" + providerName
	// providerFolder is a filesystem mirror with the provider's source address below it.
	providerFolder = "providers/ringo.invalid/ringo/ringo"
)

var leadingNumbers = regexp.MustCompile(`^\d+(\.\d+)?`)

// semanticVersion returns the three numbers that tofu requires as a provider's
// version. tofu has no notion of an epoch, and picks the highest version in a
// mirror. The epoch therefore becomes the first number: release 0.4 is 1.0.4.
func semanticVersion(version string) string {
	numbers := leadingNumbers.FindString(version)
	return epoch + "." + numbers + strings.Repeat(".0", 1-strings.Count(numbers, "."))
}

// providers builds the provider for every system, in the packed layout of a filesystem mirror.
func (r *release) providers() (all []product, err error) {
	dir, err := os.MkdirTemp("", "ringo-dist-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	version := semanticVersion(r.version)
	for _, p := range systems {
		name := providerName + "_v" + version + filepath.Ext(p.file())
		c := exec.Command("go", "build", "-C", providerModule, "-trimpath", "-buildvcs=false", "-ldflags", "-s -w -X main.release="+version, "-o", filepath.Join(dir, name), ".")
		c.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+p.system, "GOARCH="+p.arch)
		if text, err := c.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("the provider for %s/%s: %w\n%s", p.system, p.arch, err, text)
		}
		program, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		licences, err := providerLicences(p.system)
		if err != nil {
			return nil, err
		}
		data, err := r.zip([]file{{name: name, data: program, runs: true}, {name: "LICENSES", data: licences}})
		if err != nil {
			return nil, err
		}
		all = append(all, product{fmt.Sprintf("%s/%s_%s_%s_%s.zip", providerFolder, providerName, version, p.system, p.arch), data})
	}
	return all, nil
}

// providerLicences returns the terms of what is linked into the provider for a system.
func providerLicences(system string) ([]byte, error) {
	root, err := goCommand(".", system, "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	modules, err := goCommand(providerModule, system, "list", "-deps", "-f", moduleForm, ".")
	if err != nil {
		return nil, err
	}
	slices.Sort(modules)
	b := bytes.NewBufferString("The provider is made of Go and these Go modules. The source of each module but ringo is\navailable, unchanged, under its path and version from the Go module proxy.\n")
	err = errors.Join(addLicence(b, "Go", filepath.Join(root[0], "LICENSE")), addModules(b, slices.Compact(modules)))
	return b.Bytes(), err
}
