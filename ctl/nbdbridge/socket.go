package nbdbridge

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"strings"
	"syscall"
)

// maxSocketPath is the longest path that all systems take. macOS has the least room.
const maxSocketPath = 103

// listen makes a Unix socket that only this user can connect to. NBD has no authentication of its own.
func listen(ctx context.Context, path string) (net.Listener, error) {
	if err := removeStale(path); err != nil {
		return nil, err
	}
	config := net.ListenConfig{Control: restrictBeforeBind}
	l, err := config.Listen(ctx, "unix", path)
	if err != nil && len(path) > maxSocketPath {
		return nil, fmt.Errorf("the socket's path has %d bytes, which is too long; choose a shorter one: %w", len(path), err)
	}
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// removeStale deletes the socket of a server that was killed. It refuses any other file.
func removeStale(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().Type() != fs.ModeSocket:
		return fmt.Errorf("there is a file %s already, which is no socket", path)
	}
	c, err := net.Dial("unix", path)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return os.Remove(path)
	}
	if err != nil {
		return fmt.Errorf("there is a socket %s already: %w", path, err)
	}
	_ = c.Close()
	return fmt.Errorf("another program listens on %s", path)
}

// uriOf returns the NBD URI of an export on a socket.
func uriOf(socket, export string) string {
	escaped := strings.NewReplacer("%2F", "/", "+", "%20").Replace(url.QueryEscape(socket)) // clients do not take + for a space
	return "nbd+unix:///" + export + "?socket=" + escaped
}
