package console

import (
	"encoding/binary"
	"sync"

	"ringo/devices/virtio"
	"ringo/snapshot"
)

// InputSize bounds the input that waits for the guest.
const InputSize = 4096

const (
	receiveQueue  = 0
	transmitQueue = 1
	queueSize     = 128
	chainMax      = 64
	outputPiece   = 4096
)

// Feature bits (section 5.3.3 "Feature bits").
const (
	featureSize      = 1 << 0
	featureEmergency = 1 << 2
)

// FeaturesV1 is the first set of features, which never changes: see virtio.TransportV1.
const FeaturesV1 = featureSize | featureEmergency

// supported are the features that the device implements.
const supported = FeaturesV1

// The configuration (section 5.3.4 "Device configuration layout").
const (
	configColumns   = 0
	configRows      = 2
	configPorts     = 4
	configEmergency = 8
	configSize      = 12
)

// Console is the device with its other side.
type Console struct {
	*virtio.Device
	model model
}

// model is the device's side of the transport interface.
type model struct {
	virtio.Stateless
	device *virtio.Device

	mu            sync.Mutex
	columns, rows uint16
	input         []byte
	full          bool // Input refused something
	drained       func()

	// out keeps the output in order; it is never held together with mu.
	out    sync.Mutex
	output func([]byte)
	buf    [outputPiece]byte
}

// New makes a console of 80 by 25 characters.
func New(h virtio.Host, name string) (*Console, error) {
	c := &Console{model: model{columns: 80, rows: 25}}
	var err error
	c.Device, err = virtio.New(name, h, virtio.Type{
		ID: 3, Class: 0x07_80_00, Features: h.Features.Console & supported, Queues: []uint16{queueSize, queueSize}, Chain: chainMax,
		Config: configSize, Schema: snapshot.Schema{Name: "virtio-console", Version: 1},
	}, &c.model)
	c.model.device = c.Device
	return c, err
}

// SetOutput sets where the guest's output goes; nil drops it. f gets each piece in
// order and must not keep the slice.
func (c *Console) SetOutput(f func([]byte)) {
	c.model.out.Lock()
	defer c.model.out.Unlock()
	c.model.output = f
}

// SetDrained sets a function to call when there is room again after Input refused
// something.
func (c *Console) SetDrained(f func()) {
	c.model.mu.Lock()
	defer c.model.mu.Unlock()
	c.model.drained = f
}

// Input passes characters to the guest and returns how many were taken; the rest
// must be given again when there is room. It does not wait.
func (c *Console) Input(p []byte) int {
	m := &c.model
	m.mu.Lock()
	n := min(len(p), InputSize-len(m.input))
	m.input = append(m.input, p[:n]...)
	m.full = m.full || n < len(p)
	m.mu.Unlock()
	q := c.Queue(receiveQueue)
	if ok, busy := q.TryBegin(); ok {
		defer q.End()
		m.receive(q)
	} else if busy {
		q.Later()
	}
	return n
}

// ReadConfig reads the size of the terminal.
func (m *model) ReadConfig(p []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	binary.LittleEndian.PutUint16(p[configColumns:], m.columns)
	binary.LittleEndian.PutUint16(p[configRows:], m.rows)
	binary.LittleEndian.PutUint32(p[configPorts:], 1)
}

// WriteConfig takes characters of a driver that has no queue yet, or no more.
func (m *model) WriteConfig(off uint64, p []byte) {
	if off == configEmergency {
		m.print(p[:1])
	}
}

// Serve serves both queues.
func (m *model) Serve(q *virtio.Queue) {
	if q.Index == receiveQueue {
		m.receive(q)
		return
	}
	for c := q.Pop(); c != nil; c = q.Pop() {
		m.transmit(c)
		q.Push(c, 0, false)
	}
}

// transmit prints a chain in pieces.
func (m *model) transmit(c *virtio.Chain) {
	for off, left := uint64(0), min(virtio.Len(c.Out), 1<<20); left > 0; {
		p := m.buf[:min(left, outputPiece)]
		if err := c.ReadAt(p, off); err != nil {
			c.Fail(err)
			return
		}
		m.print(p)
		c.Queue().Spend(len(p) >> 10) // a MiB ends the turn
		off, left = off+uint64(len(p)), left-uint64(len(p))
	}
}

func (m *model) print(p []byte) {
	m.out.Lock()
	defer m.out.Unlock()
	if m.output != nil {
		m.output(p)
	}
}

// receive fills the driver's buffers with what waits. The queue's serving is
// held. mu is not while guest memory is written: Input only appends.
func (m *model) receive(q *virtio.Queue) {
	for p := m.consume(0); len(p) > 0; {
		c := q.Pop()
		if c == nil {
			break
		}
		n := min(virtio.Len(c.In), uint64(len(p)))
		if err := c.WriteNow(p[:n], 0); err == virtio.ErrLater {
			q.Unpop([]*virtio.Chain{c})
			break
		} else if err != nil {
			c.Fail(err)
		}
		p = m.consume(n)
		q.Push(c, uint32(n), false)
	}
	m.mu.Lock()
	drained := m.drained
	if !m.full || len(m.input) == InputSize || drained == nil {
		drained = func() {}
	} else {
		m.full = false
	}
	m.mu.Unlock()
	drained()
}

// consume drops n bytes of input and returns the rest.
func (m *model) consume(n uint64) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.input = append(m.input[:0], m.input[n:]...)
	return m.input
}

// Reset forgets input: who typed it did not mean the next kernel.
func (m *model) Reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.input = m.input[:0]
}

// Save writes the pending input. The size is not saved: it belongs to whichever terminal is attached.
func (m *model) Save(e *snapshot.Encoder) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e.Bytes("input", m.input)
}

// Restore takes it back.
func (m *model) Restore(d *snapshot.Decoder) func() {
	input := d.Bytes("input", InputSize)
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.input = append(m.input[:0], input...)
	}
}

// HostMemory is the heap that the device needs; see virtio.HostMemory.
func HostMemory() uint64 {
	load := virtio.Load{Chains: 1, Buffers: chainMax}
	return virtio.HostMemory(load, load) + 2*InputSize + outputPiece
}
