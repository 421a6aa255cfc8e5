package network

import (
	"fmt"
	"iter"
	"slices"

	"ringo/api/bundle"
	"ringo/network/conntrack"
)

// connectionsAtOnce bounds a message of Connections.
const connectionsAtOnce = 16384

// Connections encodes the connections that a VM's firewall tracks, for the destination of a live migration. Each
// message has a NIC's index and records of package conntrack. It is valid until the next one.
func (m *Manager) Connections(v *bundle.VM) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var message []byte
		for i := range v.NICs {
			_, f := m.guests.find(portName(v, i))
			if f == nil {
				continue
			}
			for records := range slices.Chunk(f.Export(), connectionsAtOnce*conntrack.RecordSize) {
				if message = append(append(message[:0], byte(i)), records...); !yield(message) {
					return
				}
			}
		}
	}
}

// ExpectConnections imports a message of Connections. It ignores one for a NIC that has no rules here.
func (m *Manager) ExpectConnections(v *bundle.VM, message []byte) error {
	if len(message) == 0 || int(message[0]) >= len(v.NICs) {
		return fmt.Errorf("a list of connections is for none of the %d NICs", len(v.NICs))
	}
	_, f := m.guests.find(portName(v, int(message[0])))
	if f == nil {
		return nil
	}
	lost, err := f.Import(message[1:])
	if lost > 0 {
		m.env.Log.Warnf("VM %s: NIC %d: the firewall has no room for %d of its connections", v.Name, message[0], lost)
	}
	return err
}
