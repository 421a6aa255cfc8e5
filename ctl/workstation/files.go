package workstation

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/internal/limits"
	"ringo/internal/shell"
)

// WriteFile replaces a file atomically.
func WriteFile(name string, data []byte, mode fs.FileMode) error {
	if IsFolder(name) {
		return fmt.Errorf("%s is a folder; name a file to write", name)
	}
	if err := keys.WriteFile(name, data, mode); err != nil {
		return fmt.Errorf("%s cannot be written: %w", name, err)
	}
	return nil
}

// ReadBundle reads and parses a bundle.
func ReadBundle(name string) (*bundle.Bundle, error) {
	if IsFolder(name) {
		return nil, fmt.Errorf("%s is a folder; ringoctl bundle make -o FILE %s makes a bundle of it", name, shell.Quote(name))
	}
	data, err := readBundleFile(name)
	if err != nil {
		return nil, err
	}
	b, err := bundle.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("%s:\n%w", name, err)
	}
	return b, nil
}

// readBundleFile reads a bundle. Of any other file it returns the beginning, which is enough for the
// parser to say what it is.
func readBundleFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, 4096))
	if err != nil || !bundle.IsArchive(head) {
		return head, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	data, err := limits.ReadAll(io.MultiReader(bytes.NewReader(head), f), info.Size(), limits.BundleFile)
	if errors.Is(err, limits.ErrTooLarge) {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return data, err
}

// IsFolder reports whether path is a directory.
func IsFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
