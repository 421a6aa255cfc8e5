package network

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/internal/wait"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
)

// learnedSize is the length of an encoded address: 1 byte for the NIC's index, 2 for the VLAN, and 6 for the MAC
// address.
const learnedSize = 9

// Learned encodes the extra MAC addresses that a VM has in use, for the destination of its live
// migration.
func (m *Manager) Learned(v *bundle.VM) (b []byte) {
	for i := range v.NICs {
		if p := m.port(v, i); p != nil {
			for _, a := range p.Learned() {
				b = append(binary.BigEndian.AppendUint16(append(b, byte(i)), a.VLAN), a.MAC[:]...)
			}
		}
	}
	return b
}

// Expect takes what Learned has returned on the source. SetLinksUp announces those addresses.
func (m *Manager) Expect(v *bundle.VM, b []byte) error {
	if len(b)%learnedSize != 0 || len(b) > len(v.NICs)*maxLearned*learnedSize {
		return fmt.Errorf("%d bytes are no list of the MAC addresses of %d NICs", len(b), len(v.NICs))
	}
	lists := make([][]vswitch.Address, len(v.NICs))
	for e := range slices.Chunk(b, learnedSize) {
		i := int(e[0])
		if i >= len(lists) {
			return fmt.Errorf("a MAC address is for NIC %d of %d", i, len(lists))
		}
		lists[i] = append(lists[i], vswitch.Address{VLAN: binary.BigEndian.Uint16(e[1:]), MAC: ether.MAC(e[3:])})
	}
	for i, list := range lists {
		if p := m.port(v, i); p != nil {
			p.Expect(list)
		}
	}
	return nil
}

// Reannounce repeats the announcements of a VM that has taken over, since frames that the old primary had
// released may still teach the switches its port. It ends after 1.5 s, or when the VM may be elsewhere.
func (m *Manager) Reannounce(ctx context.Context, vm string, leased func() bool) {
	ports := m.guests.portsOf(vm)
	for pause := 50 * time.Millisecond; pause < time.Second && len(ports) > 0 && wait.Sleep(ctx, pause) && leased(); pause *= 2 {
		for _, p := range ports {
			p.Announce()
		}
	}
}
