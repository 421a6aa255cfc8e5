package main

import (
	"errors"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/internal/workstation"
)

// noKeys is the folder's name for a bundle that shall have none.
const noKeys = "none"

// nodeKeys gives what puts a node's keys into its bundle: nothing if this PC has none.
func nodeKeys(folder string) ([]func(*bundle.Bundle) (bundle.File, error), error) {
	if folder == noKeys {
		return nil, nil
	}
	dir, err := configFolder(folder)
	if err != nil {
		return nil, nil // a PC without a place for them has none
	}
	f, err := keys.Open(dir)
	if errors.Is(err, keys.ErrNone) && folder == "" {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return []func(*bundle.Bundle) (bundle.File, error){func(b *bundle.Bundle) (bundle.File, error) {
		return workstation.NodeKeys(f, b.Node.Name)
	}}, nil
}
