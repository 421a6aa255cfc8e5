package conntrack

import (
	"fmt"
	"iter"
	"slices"
	"time"
)

// RecordSize is the size of one exported connection. docs/internals/firewall.md has the format.
const RecordSize = 54

// Export appends a record for each connection that is not closed or reset, for a live migration or a checkpoint.
// Translated tuples and generations are left out.
func (t *Table) Export(b []byte, now time.Duration) []byte {
	b = slices.Grow(b, t.used*RecordSize)
	for id := range t.Exportable(now) {
		b = t.AppendRecord(b, id, now)
	}
	return b
}

// Exportable yields the connections of Export. The most valuable come first, in case the destination's table is smaller.
func (t *Table) Exportable(now time.Duration) iter.Seq[ID] {
	return func(yield func(ID) bool) {
		for s := states - 1; s >= answered; s-- {
			for id := t.lists[s].oldest; id != None; id = t.conns[id].newer {
				if !t.conns[id].expired(seconds(now)) && !yield(id) {
					return
				}
			}
		}
	}
}

// AppendRecord appends the record of one connection.
func (t *Table) AppendRecord(b []byte, id ID, now time.Duration) []byte {
	return appendRecord(b, t.Tuple(id), &t.conns[id], seconds(now))
}

func appendRecord(b []byte, k *Tuple, c *Conn, now int32) []byte {
	for _, w := range [...]uint64{k.Local.Hi, k.Local.Lo, k.Remote.Hi, k.Remote.Lo} {
		b = be.AppendUint64(b, w)
	}
	b = be.AppendUint16(be.AppendUint16(be.AppendUint16(b, k.LocalPort), k.RemotePort), k.VLAN)
	ipv6 := byte(0)
	if k.IPv6 {
		ipv6 = 1
	}
	b = append(b, k.Protocol, ipv6, byte(c.Original), byte(c.status))
	return be.AppendUint32(be.AppendUint32(be.AppendUint32(b, uint32(now-c.seen)), c.acks[0]), c.acks[1])
}

// Import adds exported connections, and returns how many have found no room. Each counts against the share of its
// remote address. None is refused for exceeding that share, since the source's table has admitted it.
func (t *Table) Import(records []byte, now time.Duration) (lost int, err error) {
	if len(records)%RecordSize != 0 {
		return 0, fmt.Errorf("%d bytes are no list of connections", len(records))
	}
	for b := range slices.Chunk(records, RecordSize) {
		k, _ := RecordedTuple(b)
		if t.tuples.find(&k) == None && t.ImportRecord(b, t.ShareOf(k.Remote), now) == None {
			lost++
		}
	}
	return lost, nil
}

// RecordedTuple returns the tuple in a record, and the direction of the connection's first packet.
func RecordedTuple(b []byte) (Tuple, Direction) {
	return Tuple{
		Local: addr6(b), Remote: addr6(b[16:]), LocalPort: be.Uint16(b[32:]), RemotePort: be.Uint16(b[34:]),
		VLAN: be.Uint16(b[36:]), Protocol: b[38], IPv6: b[39] != 0,
	}, Direction(b[40] & 1)
}

// ImportRecord adds one connection, whose tuple the table does not have. It returns None if there is no room.
func (t *Table) ImportRecord(b []byte, share Share, now time.Duration) ID {
	k, original := RecordedTuple(b)
	c := Conn{Original: original, status: status(b[41]), share: share, acks: [2]uint32{be.Uint32(b[46:]), be.Uint32(b[50:])}}
	s := c.status.state(k.Protocol)
	age := int32(min(be.Uint32(b[42:]), uint32(timeouts[s])))
	return t.insert(&k, c, s, seconds(now)-age)
}
