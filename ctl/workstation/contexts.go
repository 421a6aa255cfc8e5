package workstation

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"ringo/api/keys"
	"ringo/internal/limits"
)

// Contexts are the nodes that this PC knows, in the folder of the keys.
type Contexts struct {
	Current string            `json:"current"`
	Nodes   map[string]string `json:"nodes"` // addresses by name
}

const contextsFile = "contexts.json"

// ReadContexts reads the contexts in dir. There may be none.
func ReadContexts(dir string) (*Contexts, error) {
	c := &Contexts{Nodes: map[string]string{}}
	text, err := limits.ReadFile(filepath.Join(dir, contextsFile), limits.KeysFile)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err == nil {
		err = json.Unmarshal(text, c)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, contextsFile), err)
	}
	return c, nil
}

// Save writes the contexts to dir.
func (c *Contexts) Save(dir string) error {
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return keys.WriteFile(filepath.Join(dir, contextsFile), append(text, '\n'), 0o600)
}
