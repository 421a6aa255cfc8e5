package migrate

import (
	"fmt"
	"iter"
)

// NetworkSource gives the state that a VM's NICs have in the node's switches. A VM has such state only with settings
// that earlier releases refuse, so those releases never get the messages.
type NetworkSource interface {
	// Addresses encodes the MAC addresses that the frozen VM uses besides the ones in its definition; nil if there
	// are none.
	Addresses() []byte
	// Connections encodes the connections that the VM's firewall tracks, in messages of up to 2 MiB. Each message is
	// valid until the next.
	Connections() iter.Seq[[]byte]
}

// NetworkSink takes the messages of a NetworkSource, before the VM is activated.
type NetworkSink interface {
	ExpectAddresses(p []byte) error
	ExpectConnections(p []byte) error
}

// NoNetwork is the NetworkSource and NetworkSink of a VM that has no ports in a switch, such as a stopped one. It
// sends nothing, and discards what it gets.
type NoNetwork struct{}

// Addresses implements NetworkSource.
func (NoNetwork) Addresses() []byte { return nil }

// Connections implements NetworkSource.
func (NoNetwork) Connections() iter.Seq[[]byte] { return func(func([]byte) bool) {} }

// ExpectAddresses implements NetworkSink.
func (NoNetwork) ExpectAddresses([]byte) error { return nil }

// ExpectConnections implements NetworkSink.
func (NoNetwork) ExpectConnections([]byte) error { return nil }

func sendNetwork(l *stream, s NetworkSource) error {
	for p := range s.Connections() {
		if err := l.sendNow(kindConnections, p); err != nil {
			return err
		}
	}
	if p := s.Addresses(); len(p) > 0 {
		return l.sendNow(kindAddresses, p)
	}
	return nil
}

func receiveNetwork(s NetworkSink, k kind, p []byte) error {
	expect := s.ExpectAddresses
	if k == kindConnections {
		expect = s.ExpectConnections
	}
	if err := expect(p); err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return nil
}
