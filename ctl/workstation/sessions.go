package workstation

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"ringo/api/keys"
	"ringo/internal/limits"
)

// sessionFile has the token of a session on one node.
func sessionFile(dir, node string) string { return filepath.Join(dir, "session-"+node) }

// Session returns the token that SaveSession has stored for a node, or "".
func Session(dir, node string) (string, error) {
	if keys.CheckName(node) != nil {
		return "", nil
	}
	text, err := limits.ReadFile(sessionFile(dir, node), limits.KeysFile)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return strings.TrimSpace(string(text)), err
}

// SaveSession stores the token of a session on a node; "" removes it.
func SaveSession(dir, node, token string) error {
	if err := keys.CheckName(node); err != nil {
		return err
	}
	if token == "" {
		return os.Remove(sessionFile(dir, node))
	}
	return keys.WriteFile(sessionFile(dir, node), []byte(token+"\n"), 0o600)
}
