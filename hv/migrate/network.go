package migrate

import (
	"fmt"
	"iter"
)

// NetworkSource is an Outgoing whose NICs have state in the node's switches. Only settings that earlier versions
// refuse lead to that, so they never get the messages.
type NetworkSource interface {
	// Addresses encodes the MAC addresses that the frozen VM has in use besides those of its definition; nil if there
	// are none.
	Addresses() []byte
	// Connections encodes those that its firewall tracks, in messages of up to 2 MiB. Each is valid until the next.
	Connections() iter.Seq[[]byte]
}

// NetworkSink is an Incoming that takes that state before it is activated.
type NetworkSink interface {
	ExpectAddresses(p []byte) error
	ExpectConnections(p []byte) error
}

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

func receiveNetwork(vm Incoming, k kind, p []byte) error {
	s, ok := vm.(NetworkSink)
	if !ok {
		return nil
	}
	expect := s.ExpectAddresses
	if k == kindConnections {
		expect = s.ExpectConnections
	}
	if err := expect(p); err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return nil
}
