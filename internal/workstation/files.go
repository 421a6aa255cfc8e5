package workstation

import (
	"fmt"
	"io/fs"
	"os"

	"ringo/api/bundle"
	"ringo/api/keys"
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
		return nil, fmt.Errorf("%s is a folder; ringoctl bundle make -o FILE %s makes a bundle of it", name, name)
	}
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	b, err := bundle.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("%s:\n%w", name, err)
	}
	return b, nil
}

// IsFolder reports whether path is a directory.
func IsFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
