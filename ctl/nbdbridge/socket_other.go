//go:build !linux

package nbdbridge

import "syscall"

// restrictBeforeBind does nothing: only Linux lets a socket have a mode before it has a file. Until listen sets that, the
// umask applies.
func restrictBeforeBind(_, _ string, _ syscall.RawConn) error { return nil }
