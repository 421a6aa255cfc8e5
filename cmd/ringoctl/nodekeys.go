package main

import (
	"errors"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/ctl/workstation"
)

// noKeys is the folder's name for a bundle that shall have none.
const noKeys = "none"

// nodeKeys returns the function that adds a node's keys to its bundle; none if this PC has no keys.
func nodeKeys(folder string) ([]func(*bundle.Bundle) (bundle.File, error), error) {
	if folder == noKeys {
		return nil, nil
	}
	dir, err := configFolder(folder)
	if err != nil {
		return nil, nil // no configuration folder, so no keys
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
