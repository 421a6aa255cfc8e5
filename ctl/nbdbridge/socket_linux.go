package nbdbridge

import (
	"cmp"
	"syscall"
)

// restrictBeforeBind sets the mode that bind gives the socket's file, so that it is private from its first moment.
func restrictBeforeBind(_, _ string, c syscall.RawConn) error {
	var failed error
	err := c.Control(func(fd uintptr) { failed = syscall.Fchmod(int(fd), 0o600) })
	return cmp.Or(err, failed)
}
