package main

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"ringo/api/bundle"
	"ringo/ctl/workstation"
	"ringo/internal/limits"
	"ringo/x86/microcode"
)

// microcodeFolders are the folders beside ringo.yaml that hold microcode updates.
var microcodeFolders = []string{strings.TrimSuffix(microcode.Folder, "/"), "kernel/x86/microcode"}

// microcode returns the functions that add these files to the bundle.
func (s *inputs) microcode() ([]func(*bundle.Bundle) (bundle.File, error), error) {
	var list []func(*bundle.Bundle) (bundle.File, error)
	var add func(name, from string, depth int) error
	visited := 0
	add = func(name, from string, depth int) error {
		if visited++; visited > limits.MicrocodeFiles {
			return fmt.Errorf("%s: the microcode has more than %d files and folders", from, limits.MicrocodeFiles)
		}
		if !workstation.IsFolder(from) {
			list = append(list, func(*bundle.Bundle) (bundle.File, error) {
				s.used = append(s.used, from)
				data, err := readBundleMember(from)
				return bundle.File{Name: name, Data: data}, err
			})
			return nil
		}
		if depth == 0 {
			return fmt.Errorf("%s: too many folders in each other; microcode lies in intel-ucode and amd-ucode, or in none", from)
		}
		entries, err := os.ReadDir(from)
		for _, e := range entries {
			if err == nil && !besideMicrocode(e.Name()) {
				err = add(path.Join(name, e.Name()), filepath.Join(from, e.Name()), depth-1)
			}
		}
		return err
	}
	for _, name := range microcodeFolders {
		found := near(s.folder, name)
		if found == "" {
			continue
		}
		from := filepath.Join(s.folder, filepath.FromSlash(found))
		if !workstation.IsFolder(from) { // all in one file
			name = path.Join(name, path.Base(name))
		}
		if err := add(name, from, 4); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// besideMicrocode recognizes the text and signature files in distributions' microcode folders.
func besideMicrocode(name string) bool {
	upper := strings.ToUpper(name)
	return strings.HasPrefix(name, ".") || strings.HasPrefix(upper, "README") || strings.HasPrefix(upper, "LICENSE") || strings.HasSuffix(upper, ".ASC")
}

// checkMicrocode refuses a bundle with invalid microcode files.
func checkMicrocode(b *bundle.Bundle) error {
	var all error
	for _, f := range b.Files() {
		if !microcode.IsFile(f.Name) {
			continue
		}
		if err := microcode.Check(f.Data); err != nil {
			all = errors.Join(all, fmt.Errorf("%s: %w", f.Name, err))
		}
	}
	return all
}
