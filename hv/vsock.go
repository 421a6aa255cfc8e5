package hv

import (
	"context"
	"fmt"
	"net"

	"ringo/api/errcode"
	"ringo/devices/virtio/vsock"
)

var (
	// ErrNoVsock means that the VM has no vsock device.
	ErrNoVsock = errcode.Conflict.New("the VM has no vsock", "set vsock: true in its definition, and restart it")
	// ErrRefused means that no program in the guest listens on a port.
	ErrRefused = vsock.ErrRefused
	// ErrReset means that the guest rebooted or stopped during the connection.
	ErrReset = vsock.ErrReset
	// ErrConnections means that the guest has reached its connection limit.
	ErrConnections = vsock.ErrNoRoom
)

// Stream is a connection to a program in the guest. CloseWrite half-closes it.
type Stream interface {
	net.Conn
	CloseWrite() error
}

// Dial connects to a program in the guest that listens on a port of its AF_VSOCK. The
// connection ends when the VM moves or stops.
func (vm *VM) Dial(ctx context.Context, port uint32) (Stream, error) {
	channels := vm.channels.Load()
	switch state := vm.State(); {
	case !vm.cfg.Vsock:
		return nil, fmt.Errorf("VM %s: cannot connect to port %d: %w", vm.Name(), port, ErrNoVsock)
	case state != StateRunning || channels == nil || channels.vsock == nil:
		return nil, fmt.Errorf("VM %s: cannot connect to port %d: %w: it is %s, and must be running", vm.Name(), port, ErrState, state)
	}
	c, err := channels.vsock.Dial(ctx, port)
	if err != nil {
		return nil, fmt.Errorf("VM %s: %w", vm.Name(), err)
	}
	return newCommittedStream(c, channels.output), nil
}
