package linuxinit

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// MountSystem mounts /dev, /proc and /sys.
func MountSystem() error {
	for dir, kind := range map[string]string{"/dev": "devtmpfs", "/proc": "proc", "/sys": "sysfs"} {
		if err := unix.Mount(kind, dir, kind, 0, ""); err != nil {
			return fmt.Errorf("mount %s: %w", dir, err)
		}
	}
	return nil
}

// Attribute returns the text of a file in sysfs, or "".
func Attribute(dir, name string) string {
	text, _ := os.ReadFile(filepath.Join(dir, name))
	return strings.TrimSpace(string(text))
}

// Listener is a vsock port. Package net does not know that family.
type Listener struct{ fd int }

// Listen opens a vsock port, on which backlog connections can wait.
func Listen(port uint32, backlog int) (*Listener, error) {
	fd, err := unix.Socket(unix.AF_VSOCK, unix.SOCK_STREAM, 0)
	if err != nil {
		return nil, fmt.Errorf("vsock: %w", err)
	}
	l := &Listener{fd}
	if err := unix.Bind(fd, &unix.SockaddrVM{CID: unix.VMADDR_CID_ANY, Port: port}); err != nil {
		l.Close()
		return nil, fmt.Errorf("vsock: bind: %w", err)
	}
	if err := unix.Listen(fd, backlog); err != nil {
		l.Close()
		return nil, fmt.Errorf("vsock: listen: %w", err)
	}
	return l, nil
}

// Accept waits for a connection.
func (l *Listener) Accept() (*os.File, error) {
	fd, _, err := unix.Accept4(l.fd, unix.SOCK_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("vsock: accept: %w", err)
	}
	return os.NewFile(uintptr(fd), "vsock"), nil
}

// Close closes the port.
func (l *Listener) Close() { _ = unix.Close(l.fd) } // it holds no data
