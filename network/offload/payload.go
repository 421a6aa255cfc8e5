package offload

import "ringo/network/packet"

// payload goes through the bytes of a packet from one place on.
type payload struct {
	head []byte   // what is left in the packet's head, which does not last and must be copied
	now  []byte   // what is left of the piece it is in
	rest [][]byte // the pieces after it,
	skip int      // without so many bytes at the beginning
}

// behind begins after so many bytes, which are in the packet's head.
func behind(p *packet.Packet, header int) payload {
	return payload{head: p.Head[header:], rest: p.Body, skip: p.Skip}
}

// take puts the next n bytes into pieces and says how many pieces that took, at
// most one more than rest has. The packet holds as many bytes.
func (l *payload) take(n int, pieces [][]byte) int {
	used := 0
	for n > 0 {
		if len(l.now) == 0 {
			l.now, l.rest, l.skip = l.rest[0][l.skip:], l.rest[1:], 0
			continue
		}
		size := min(n, len(l.now))
		pieces[used] = l.now[:size]
		used++
		l.now = l.now[size:]
		n -= size
	}
	return used
}
