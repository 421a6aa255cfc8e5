package hv

import (
	"bytes"
	"context"
	"net"

	"ringo/devices/virtio/serial"
	"ringo/machine/output"
	"ringo/storage/block"
)

// AgentPort is the guest agent's port behind the output gate.
type AgentPort struct {
	*serial.Port
	gate *output.Gate
}

// SetReceiver sets the function that gets the agent's messages. While the VM has a secondary, each message waits for
// the next acknowledged checkpoint.
func (a *AgentPort) SetReceiver(f func([]byte)) {
	if f == nil {
		a.Port.SetReceiver(nil)
		return
	}
	a.Port.SetReceiver(func(p []byte) {
		if !a.gate.IsHolding() {
			f(p)
			return
		}
		held := bytes.Clone(p)
		a.gate.Defer(len(held), func() { f(held) })
	})
}

// committedStream is a vsock connection behind the output gate.
type committedStream struct {
	Stream
	gate  *output.Gate
	open  context.Context
	close context.CancelCauseFunc
}

func newCommittedStream(s Stream, gate *output.Gate) Stream {
	open, cancel := context.WithCancelCause(context.Background())
	return &committedStream{s, gate, open, cancel}
}

// Read returns only what a takeover cannot roll back.
func (s *committedStream) Read(p []byte) (int, error) {
	n, err := s.Stream.Read(p)
	if timeout, ok := err.(net.Error); ok && timeout.Timeout() && n == 0 {
		return 0, err
	}
	if err := s.gate.Commit(s.open); err != nil {
		clear(p[:n])
		return 0, err
	}
	return n, err
}

// Close implements net.Conn.
func (s *committedStream) Close() error {
	s.close(net.ErrClosed)
	return s.Stream.Close()
}

// GuestDisk returns a disk of a powered-on VM behind the output gate, for tests that act as its guest.
func (vm *VM) GuestDisk(i int) block.Disk {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	return vm.board.output.Disk(vm.board.backends.Disks[i].Disk)
}
