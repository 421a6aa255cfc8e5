//go:build linux

package main

import (
	"errors"
	"os"
	"slices"
)

// tree builds objects in configfs, and removes them again.
type tree struct {
	made []string // folders and links, in the order of their creation
	err  error    // of the first step that failed
}

func (t *tree) remove() error {
	var errs []error
	for _, name := range slices.Backward(t.made) {
		errs = append(errs, os.Remove(name))
	}
	t.made = nil
	return errors.Join(errs...)
}

// do runs a step, unless one has failed.
func (t *tree) do(step func() error) {
	if t.err == nil {
		t.err = step()
	}
}

// mkdir makes an object and sets its attributes, given as pairs of name and value.
func (t *tree) mkdir(dir string, attributes ...string) {
	t.do(func() error { return t.record(dir, os.Mkdir(dir, 0o755)) })
	for pair := range slices.Chunk(attributes, 2) {
		t.do(func() error { return set(dir, pair[0], pair[1]) })
	}
}

// link maps an object into a folder.
func (t *tree) link(object, dir string) {
	name := dir + "/link"
	t.do(func() error { return t.record(name, os.Symlink(object, name)) })
}

// record notes a name for remove, if it was made.
func (t *tree) record(name string, err error) error {
	if err == nil {
		t.made = append(t.made, name)
	}
	return err
}

func set(dir, attribute, value string) error {
	return os.WriteFile(dir+"/"+attribute, []byte(value), 0o644)
}
