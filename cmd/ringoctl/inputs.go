package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"ringo/api/bundle"
)

// inputs are the files that go into a bundle.
type inputs struct {
	folder string
	used   []string // paths of those that were read
}

// read reads a file by its name in ringo.yaml.
func (s *inputs) read(name string) ([]byte, error) {
	path := filepath.Join(s.folder, filepath.FromSlash(name))
	data, err := readBundleMember(path)
	if errors.Is(err, fs.ErrNotExist) {
		if other := near(s.folder, name); other != "" {
			err = fmt.Errorf("%w; there is %q", err, other)
		}
	}
	s.used = append(s.used, path)
	return data, err
}

// checkOutput refuses to overwrite an input file.
func (s *inputs) checkOutput(output string) error {
	info, err := os.Stat(output)
	if err != nil {
		return nil
	}
	for _, path := range s.used {
		if used, err := os.Stat(path); err == nil && os.SameFile(info, used) {
			return fmt.Errorf("-o %s would write over a file that goes into the bundle; name another one", output)
		}
	}
	return nil
}

// near finds a file whose name resembles a missing one.
func near(folder, name string) string {
	found := ""
	for part := range strings.SplitSeq(strings.ReplaceAll(name, `\`, "/"), "/") {
		entries, err := os.ReadDir(filepath.Join(folder, filepath.FromSlash(found)))
		if err != nil {
			return ""
		}
		match := ""
		for _, e := range entries {
			if e.Name() == part || match == "" && bundle.SameLetters(e.Name(), part) {
				match = e.Name()
			}
		}
		if match == "" {
			return ""
		}
		found = strings.TrimPrefix(found+"/"+match, "/")
	}
	return found
}
