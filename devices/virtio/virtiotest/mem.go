package virtiotest

import (
	"encoding/binary"

	"ringo/devices/virtio"
	"ringo/memory"
)

// Requests of virtio-mem, and its responses (section 5.15.6 "Device Operation").
const (
	MemPlug, MemUnplug, MemUnplugAll, MemState = 0, 1, 2, 3
	MemACK, MemNACK, MemBusy, MemError         = 0, 1, 2, 3
)

// Offsets in the configuration of virtio-mem.
const MemAddress, MemPlugged, MemRequested = 16, 40, 48

// MemSubmit sends a request to virtio-mem, and returns the buffer for the response.
func (d *Driver) MemSubmit(kind uint16, at memory.GPA, blocks uint16) virtio.Buffer {
	request, response := make([]byte, 24), d.Room(10)
	binary.LittleEndian.PutUint16(request, kind)
	binary.LittleEndian.PutUint64(request[8:], uint64(at))
	binary.LittleEndian.PutUint16(request[16:], blocks)
	d.Queues[0].Add([]virtio.Buffer{d.Put(request)}, []virtio.Buffer{response})
	d.Queues[0].Kick()
	return response
}

// MemAsk submits a request that the device answers at once, and returns the answer.
func (d *Driver) MemAsk(kind uint16, at memory.GPA, blocks uint16) (response, state int) {
	d.t.Helper()
	b := d.MemSubmit(kind, at, blocks)
	if _, written, ok := d.Queues[0].Used(); !ok || written != 10 {
		d.t.Fatalf("virtio-mem has answered with %d bytes", written)
	}
	p := d.Get(b)
	return int(binary.LittleEndian.Uint16(p)), int(binary.LittleEndian.Uint16(p[8:]))
}

// Config64 reads a field of 8 bytes in two halves, as a driver must.
func (d *Driver) Config64(off uint64) uint64 { return d.Config(off, 4) | d.Config(off+4, 4)<<32 }
