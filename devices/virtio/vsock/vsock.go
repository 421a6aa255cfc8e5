package vsock

import (
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/devices"
	"ringo/devices/virtio"
	"ringo/memory"
	"ringo/snapshot"
)

const (
	receiveQueue  = 0 // the guest receives
	transmitQueue = 1
	eventQueue    = 2
	queueSize     = 128
	chainMax      = 64

	featureStream = 1 << 0

	configSize = 8 // the guest's CID
)

// Bounds of what a guest can have the node keep.
const (
	connections = 64
	window      = 32 << 10 // bytes that wait in a connection
	packetMax   = 64 << 10 // bytes of data in a packet to the guest
	answers     = 128      // packets without data that wait for a buffer
	backlog     = 16       // connections that a Listener has not accepted
)

// FeaturesV1 is the first set of features, which never changes: see virtio.TransportV1.
const FeaturesV1 = featureStream

// supported are the features that the device implements.
const supported = FeaturesV1

// Vsock is the device with its other side.
type Vsock struct {
	*virtio.Device
	model model
}

// key names a connection by its two ports.
type key struct{ guest, host uint32 }

// model is the device's side of the transport interface.
type model struct {
	device *virtio.Device
	clock  devices.Clock
	cid    uint64
	moved  atomic.Bool // the guest does not know yet that its connections are gone

	// taken is guarded by the transmit queue's turn, and loaded by the receive queue's.
	taken, loaded memory.Pins

	mu        sync.Mutex // guards what follows; never held while guest memory is waited for
	conns     map[key]*Conn
	listeners map[uint32]*Listener
	answers   []header // to send before all data
	port      uint32   // the last that Dial took
	starved   bool     // a writer waits for a buffer
	stalled   bool     // its packets wait until there is room for answers
	closed    bool
}

// New makes a device for the guest that has the address cid, from 3 on.
func New(h virtio.Host, name string, cid uint64) (*Vsock, error) {
	if cid <= HostCID || cid >= 1<<32-1 {
		return nil, fmt.Errorf("%w: socket device %s: address %d asked: it takes %d to %d", virtio.ErrConfig, name, cid, HostCID+1, uint64(1<<32-2))
	}
	v := &Vsock{model: model{clock: h.Clock, cid: cid, conns: map[key]*Conn{}, listeners: map[uint32]*Listener{}, port: firstPort}}
	var err error
	v.Device, err = virtio.New(name, h, virtio.Type{
		ID: 19, Class: 0x07_80_00, Features: h.Features.Vsock & supported, Queues: []uint16{queueSize, queueSize, queueSize}, Chain: chainMax,
		Head: headerSize, Config: configSize, Schema: snapshot.Schema{Name: "virtio-vsock", Version: 1},
	}, &v.model)
	v.model.device = v.Device
	return v, err
}

// ReadConfig reads the guest's context ID.
func (m *model) ReadConfig(p []byte) { binary.LittleEndian.PutUint64(p, m.cid) }

// WriteConfig has nothing to write.
func (m *model) WriteConfig(uint64, []byte) {}

// Ready does nothing: the guest begins.
func (m *model) Ready() {}

// Reset ends all connections: the guest knows none any more.
func (m *model) Reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.drop()
	m.moved.Store(false)
}

// drop ends all connections on this side. mu is held.
func (m *model) drop() {
	for _, c := range m.conns {
		m.remove(c, ErrReset)
	}
	m.answers = m.answers[:0]
}

// Close ends all connections and listeners.
func (m *model) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	m.drop()
	for _, l := range m.listeners {
		l.end()
	}
}

// Save writes nothing: connections do not move with the guest.
func (m *model) Save(*snapshot.Encoder) {}

// Restore has the guest told that its connections are gone.
func (m *model) Restore(*snapshot.Decoder) func() {
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.drop()
		m.moved.Store(true)
	}
}

// Serve serves a queue by its number.
func (m *model) Serve(q *virtio.Queue) {
	switch q.Index {
	case receiveQueue:
		m.serveReceive(q)
	case transmitQueue:
		m.take(q)
	case eventQueue:
		m.tellMove(q)
	}
}

// tellMove sends the event "transport reset" to a guest that has moved. Its value
// is 0.
func (m *model) tellMove(q *virtio.Queue) {
	if !m.moved.Load() {
		return
	}
	if c := q.Pop(); c != nil {
		m.moved.Store(false)
		if err := c.WriteAt(make([]byte, 4), 0); err != nil {
			c.Fail(err)
		}
		q.Push(c, 4, false)
	}
}

// HostMemory is the heap that the device needs with all connections open and full: a guest
// has been promised their windows. See virtio.HostMemory.
func HostMemory() uint64 {
	const connBytes, headerBytes = 1 << 10, 48
	load := virtio.Load{Chains: 1, Buffers: chainMax}
	pins := 2 * memory.PinsSize(2*chainMax+packetMax>>12)
	return virtio.HostMemory(load, load, load) + pins + connections*(window+connBytes) + 4*answers*headerBytes
}
