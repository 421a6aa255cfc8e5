package net

import (
	"encoding/binary"

	"ringo/devices/virtio"
	"ringo/network/ether"
)

// Classes and commands of the control queue (section 5.1.6.5 "Control
// Virtqueue").
const (
	classRX       = 0
	classMAC      = 1
	classAnnounce = 3
	classPairs    = 4
	classOffloads = 5

	rxPromiscuous  = 0
	rxAllMulticast = 1
	rxAllUnicast   = 2
	rxNoMulticast  = 3
	rxNoUnicast    = 4
	rxNoBroadcast  = 5

	macTable = 0
	macOwn   = 1

	controlOK    = 0
	controlError = 1
)

// controlMax is the longest command: two tables of addresses.
const controlMax = 2 + 2*(4+6*tableMax)

// tableMax bounds the filter's addresses of each kind. With more, all frames of the kind pass.
const tableMax = 64

// serveControl carries out commands. Each is a class, a command and data, with a
// byte for the answer.
func (m *model) serveControl(q *virtio.Queue) {
	var b [controlMax]byte
	for c := q.Pop(); c != nil; c = q.Pop() {
		answer := [1]byte{controlError}
		n := virtio.Len(c.Out)
		p := b[:min(n, controlMax)]
		if err := c.ReadAt(p, 0); err != nil {
			c.Fail(err)
		} else if n >= 2 && m.command(p[0], p[1], p[2:], n > controlMax) {
			answer[0] = controlOK
		}
		if err := c.WriteAt(answer[:], 0); err != nil {
			c.Fail(err)
		}
		q.Push(c, 1, false)
	}
}

// command carries out one; long says that its data was cut.
func (m *model) command(class, command uint8, p []byte, long bool) bool {
	switch {
	case class == classRX && len(p) == 1:
		return m.setMode(command, p[0] != 0)
	case class == classMAC && command == macOwn && len(p) == 6:
		own := ether.MAC(p)
		m.changeFilter(func(f *filter) { f.own = own })
		return !own.IsGroup()
	case class == classMAC && command == macTable:
		return m.setTables(p, long)
	case class == classAnnounce && command == 0:
		m.announce.Store(false)
		return true
	case class == classPairs && command == 0 && len(p) == 2:
		n := int(binary.LittleEndian.Uint16(p))
		if n < 1 || n > len(m.pairs) {
			return false
		}
		m.active.Store(int32(n))
		return true
	case class == classOffloads && command == 0 && len(p) == 8:
		v := binary.LittleEndian.Uint64(p)
		if v&^(m.device.Features()&guestOffloads) != 0 {
			return false
		}
		m.offloads.Store(v)
		return true
	}
	return false
}
