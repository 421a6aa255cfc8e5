package conntrack

import (
	"fmt"
	"slices"
	"time"
)

// RecordSize is that of an exported connection. In network byte order it has the local and the remote
// address (16 each), their ports (2 each), the VLAN (2), the protocol, 1 for IPv6, the direction, the
// progress, the seconds since the last packet (4), and the last acknowledgements out and in (4 each).
const RecordSize = 54

// Export appends the connections that have not ended, for a live migration. Aliases and marks are left out.
func (t *Table) Export(b []byte, now time.Duration) []byte {
	at := seconds(now)
	b = slices.Grow(b, t.used*RecordSize)
	for s := states - 1; s >= answered; s-- { // the most valuable first, for a smaller table
		for id := t.lists[s].oldest; id != None; id = t.conns[id].newer {
			if c := &t.conns[id]; !c.expired(at) {
				b = appendRecord(b, t.Key(id), c, at)
			}
		}
	}
	return b
}

func appendRecord(b []byte, k *Key, c *Conn, now int32) []byte {
	for _, w := range [...]uint64{k.Local.Hi, k.Local.Lo, k.Remote.Hi, k.Remote.Lo} {
		b = be.AppendUint64(b, w)
	}
	b = be.AppendUint16(be.AppendUint16(be.AppendUint16(b, k.LocalPort), k.RemotePort), k.VLAN)
	ipv6 := byte(0)
	if k.IPv6 {
		ipv6 = 1
	}
	b = append(b, k.Protocol, ipv6, byte(c.Direction), byte(c.progress))
	return be.AppendUint32(be.AppendUint32(be.AppendUint32(b, uint32(now-c.seen)), c.acks[0]), c.acks[1])
}

// Import adds exported connections. Each counts against the share of its remote address, but is not refused for
// that, since its last table has admitted it. It returns how many found no room.
func (t *Table) Import(records []byte, now time.Duration) (lost int, err error) {
	if len(records)%RecordSize != 0 {
		return 0, fmt.Errorf("%d bytes are no list of connections", len(records))
	}
	at := seconds(now)
	for b := range slices.Chunk(records, RecordSize) {
		k := Key{
			Local: addr6(b), Remote: addr6(b[16:]), LocalPort: be.Uint16(b[32:]), RemotePort: be.Uint16(b[34:]),
			VLAN: be.Uint16(b[36:]), Protocol: b[38], IPv6: b[39] != 0,
		}
		c := Conn{
			Direction: Direction(b[40] & 1), progress: progress(b[41]), share: t.ShareOf(k.Remote),
			acks: [2]uint32{be.Uint32(b[46:]), be.Uint32(b[50:])},
		}
		s := c.progress.state(k.Protocol)
		age := int32(min(be.Uint32(b[42:]), uint32(timeouts[s])))
		if t.keys.find(&k) == None && t.insert(&k, c, s, at-age) == None {
			lost++
		}
	}
	return lost, nil
}
