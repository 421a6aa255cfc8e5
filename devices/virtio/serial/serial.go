package serial

import (
	"encoding/binary"
	"sync"

	"ringo/devices/virtio"
	"ringo/snapshot"
)

// MaxRequest bounds what waits for the guest.
const MaxRequest = 64 << 10

// The port has number 1, since drivers expect a console at 0. Queues 0 and 1 belong to port 0.
const (
	portID          = 1
	controlReceive  = 2
	controlTransmit = 3
	portReceive     = 4
	portTransmit    = 5
	queues          = 6

	queueSize   = 32
	chainMax    = 32
	outputPiece = 4096
	outputChain = 1 << 20 // more of one chain is dropped

	featureMultiport = 1 << 1
	configPorts      = 4
	configSize       = 12
)

// Events of control messages (section 5.3.6.2 "Multiport Device Operation").
const (
	deviceReady = 0
	deviceAdd   = 1
	portReady   = 3
	portOpen    = 6
	portName    = 7

	controlSize = 8
)

// Port is the device with the host's end of its port. Any goroutine may use it, and none waits.
type Port struct {
	*virtio.Device
	model model
}

// model is the device's side of the transport interface.
type model struct {
	virtio.Stateless
	device *virtio.Device
	name   string
	buf    [outputPiece]byte // of whoever serves portTransmit

	mu       sync.Mutex
	owed     uint8 // a bit for each event that the driver is yet to get
	open     bool  // in the guest
	marked   bool
	request  []byte
	sent     uint64 // counts the changes of request by Send and Reset
	receiver func([]byte)
}

// New makes a device whose port the guest finds by portName.
func New(h virtio.Host, name, portName string) (*Port, error) {
	p := &Port{model: model{name: portName}}
	sizes := make([]uint16, queues)
	for i := range sizes {
		sizes[i] = queueSize
	}
	var err error
	p.Device, err = virtio.New(name, h, virtio.Type{
		ID: 3, Class: 0x07_80_00, Features: featureMultiport, Queues: sizes, Chain: chainMax,
		Config: configSize, Schema: snapshot.Schema{Name: "virtio-serial", Version: 1},
	}, &p.model)
	p.model.device = p.Device
	return p, err
}

func (m *model) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// IsOpen reports whether a program in the guest has the port open.
func (p *Port) IsOpen() (open bool) {
	p.model.locked(func() { open = p.model.open })
	return open
}

// SetReceiver sets where the guest's output goes; nil drops it. f must neither wait nor keep the
// slice.
func (p *Port) SetReceiver(f func([]byte)) { p.model.locked(func() { p.model.receiver = f }) }

// Send queues at most MaxRequest bytes for the guest, replacing those that it has not read yet.
func (p *Port) Send(request []byte) {
	m := &p.model
	m.locked(func() {
		m.request = append([]byte(nil), request[:min(len(request), MaxRequest)]...)
		m.sent++
	})
	p.Queue(portReceive).Later()
}

// SetMark stores a bit for the host, which goes with the saved state. The guest cannot change it.
func (p *Port) SetMark(on bool) { p.model.locked(func() { p.model.marked = on }) }

// Marked reports whether the port's mark is set.
func (p *Port) Marked() (on bool) {
	p.model.locked(func() { on = p.model.marked })
	return on
}

// ReadConfig reads the number of ports.
func (m *model) ReadConfig(p []byte) { binary.LittleEndian.PutUint32(p[configPorts:], portID+1) }

// Serve serves all queues. Buffers for the input of port 0 stay where they are.
func (m *model) Serve(q *virtio.Queue) {
	switch q.Index {
	case 0:
	case controlReceive:
		m.announce(q)
	case portReceive:
		m.deliver(q)
	default:
		for c := q.Pop(); c != nil; c = q.Pop() {
			switch q.Index {
			case controlTransmit:
				m.control(c)
			case portTransmit:
				m.transmit(c)
			}
			q.Push(c, 0, false)
		}
	}
}

// control takes a message of the driver.
func (m *model) control(c *virtio.Chain) {
	var p [controlSize]byte
	if err := c.ReadAt(p[:], 0); err != nil {
		c.Fail(err)
		return
	}
	le := binary.LittleEndian
	ours, event, yes := le.Uint32(p[:]) == portID, le.Uint16(p[4:]), le.Uint16(p[6:]) == 1
	m.locked(func() {
		switch {
		case event == deviceReady && yes:
			m.owed |= 1 << deviceAdd
		case event == portReady && ours && yes:
			m.owed |= 1<<portName | 1<<portOpen
		case event == portOpen && ours:
			m.open = yes
		}
	})
	m.device.Queue(controlReceive).Later()
}

// announce sends the control messages that are owed.
func (m *model) announce(q *virtio.Queue) {
	for _, event := range []uint16{deviceAdd, portName, portOpen} {
		var owed bool
		m.locked(func() { owed = m.owed&(1<<event) != 0 })
		if !owed {
			continue
		}
		le := binary.LittleEndian
		message := le.AppendUint16(le.AppendUint16(le.AppendUint32(nil, portID), event), 1)
		if event == portName {
			message = append(message, m.name...)
		}
		if !fill(q, message, func(int) { m.locked(func() { m.owed &^= 1 << event }) }) {
			return
		}
	}
}

// deliver fills the driver's buffers with the request.
func (m *model) deliver(q *virtio.Queue) {
	var rest []byte
	var sent uint64
	consume := func(n int) {
		m.locked(func() {
			if m.sent == sent {
				m.request = rest[n:]
			}
		})
	}
	for {
		m.locked(func() { rest, sent = m.request, m.sent })
		if len(rest) == 0 || !fill(q, rest, consume) {
			return
		}
	}
}

// fill writes as much of p as fits into the next buffer, and calls taken before the driver sees it.
// It is false if there is no buffer now.
func fill(q *virtio.Queue, p []byte, taken func(n int)) bool {
	c := q.Pop()
	if c == nil {
		return false
	}
	n := int(min(c.Room(), uint64(len(p))))
	if err := c.WriteAt(p[:n], 0); err != nil {
		c.Fail(err)
	}
	taken(n)
	q.Push(c, uint32(n), false)
	return true
}

// transmit passes a chain to the receiver, in pieces.
func (m *model) transmit(c *virtio.Chain) {
	var receiver func([]byte)
	m.locked(func() { receiver = m.receiver })
	if receiver == nil {
		return
	}
	for off, left := uint64(0), min(virtio.Len(c.Out), outputChain); left > 0; {
		p := m.buf[:min(left, outputPiece)]
		if err := c.ReadAt(p, off); err != nil {
			c.Fail(err)
			return
		}
		receiver(p)
		c.Queue().Spend(len(p) >> 10)
		off, left = off+uint64(len(p)), left-uint64(len(p))
	}
}

// Reset closes the port.
func (m *model) Reset() {
	m.locked(func() {
		m.owed, m.open, m.request = 0, false, nil
		m.sent++
	})
}

// Save leaves the request out: nobody waits for its answer where the state is restored.
func (m *model) Save(e *snapshot.Encoder) {
	m.locked(func() {
		e.Uint8("owed", m.owed)
		e.Bool("open", m.open)
		e.Bool("marked", m.marked)
	})
}

// Restore takes the state back.
func (m *model) Restore(d *snapshot.Decoder) func() {
	owed, open, marked := d.Uint8("owed"), d.Bool("open"), d.Bool("marked")
	return func() { m.locked(func() { m.owed, m.open, m.marked = owed, open, marked }) }
}

// HostMemory is the heap that the device needs; see virtio.HostMemory.
func HostMemory() uint64 {
	load := virtio.Load{Chains: 1, Buffers: chainMax}
	return virtio.HostMemory(load, load, load, load, load, load) + 2*MaxRequest + outputPiece
}
