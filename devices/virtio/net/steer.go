package net

// Frames of a connection are received by the pair that has sent for it last, so
// that they stay in order and with the vCPU that wants them (section 5.1.6.5.5
// "Automatic receive steering in multiqueue mode").

const tagSize = 4 // of IEEE 802.1Q

// flow is a number that the frames of a connection have in both directions:
// IPv4 without options over TCP or UDP, and IPv6 without extensions, with at most one
// VLAN tag. Others are all flow 0.
func flow(pieces [][]byte) uint8 {
	var head [58 + tagSize]byte
	n := 0
	for _, p := range pieces {
		n += copy(head[n:], p)
		if n == len(head) {
			break
		}
	}
	b := head[:]
	if b[12] == 0x81 && b[13] == 0 {
		b = b[tagSize:]
	}
	from, to := 0, 0
	switch uint16(b[12])<<8 | uint16(b[13]) {
	case 0x0800:
		from, to = 26, 38
		if b[14] != 0x45 || b[20]&0x3F|b[21] != 0 { // options, or a fragment
			to = 34
		}
	case 0x86DD:
		from, to = 22, 58
	}
	sum := uint8(0)
	for _, x := range b[from:to] {
		sum ^= x // the same when both ends change places
	}
	return sum
}

// remember notes which pair sends for a connection.
func (m *model) remember(pieces [][]byte, pair int) {
	if m.active.Load() > 1 {
		m.steering[flow(pieces)].Store(uint32(pair))
	}
}

// steer is the pair that receives a frame.
func (m *model) steer(pieces [][]byte) int {
	n := uint32(m.active.Load())
	if n <= 1 {
		return 0
	}
	return int(m.steering[flow(pieces)].Load() % n)
}
