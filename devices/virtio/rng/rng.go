package rng

import (
	"crypto/rand"

	"ringo/devices/virtio"
	"ringo/snapshot"
)

// chainMax bounds the buffers of a request, and requestMax the bytes that it gets:
// a driver asks again for more.
const (
	queueSize  = 64
	chainMax   = 16
	requestMax = 512
)

// model is the entropy device.
type model struct {
	virtio.Stateless
	buf [requestMax]byte // the queue's serving guards it
}

// New makes an entropy device.
func New(h virtio.Host, name string) (*virtio.Device, error) {
	return virtio.New(name, h, virtio.Type{
		ID: 4, Class: 0x10_00_00, Queues: []uint16{queueSize}, Chain: chainMax,
		Schema: snapshot.Schema{Name: "virtio-rng", Version: 1},
	}, &model{})
}

// Serve fills buffers. No byte is given twice.
func (m *model) Serve(q *virtio.Queue) {
	for c := q.Pop(); c != nil; c = q.Pop() {
		p := m.buf[:min(requestMax, virtio.Len(c.In))]
		_, _ = rand.Read(p) // it always fills p
		if err := c.WriteAt(p, 0); err != nil {
			c.Fail(err)
		}
		clear(p)
		q.Push(c, uint32(len(p)), false)
	}
}

// HostMemory is the heap that the device needs; see virtio.HostMemory.
func HostMemory() uint64 { return virtio.HostMemory(virtio.Load{Chains: 1, Buffers: chainMax}) }
