package badguest

import (
	"encoding/binary"
	"math/rand/v2"

	"ringo/boot/layout"
	"ringo/devices"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/memory"
)

// device is a virtio device of the machine.
type device struct {
	slot    int
	buffers int                     // of its longest chain
	header  func(*rand.Rand) []byte // what a chain begins with, or nil
}

var virtioDevices = []device{
	{diskSlot, 128, diskHeader},
	{nicSlot, 256, frameHeader},
	{25, 16, nil},          // rng
	{26, 128, pageNumbers}, // balloon
	{27, 64, nil},          // console
	{28, 64, socketHeader}, // vsock
}

const diskSlot, nicSlot = 1, 17

// The bad guest's RAM: rings for each device, then tables and headers, then buffers.
const (
	mib        = 1 << 20
	ringsAt    = 2 * mib
	ringsSize  = 3 * mib / 2
	scratchAt  = 16 * mib
	buffersAt  = 20 * mib
	memorySize = 256 * mib
)

var le = binary.LittleEndian

func pick[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

func diskHeader(r *rand.Rand) []byte {
	return le.AppendUint64(le.AppendUint64(nil, pick[uint64](r, 0, 0, 0, 1, 1, 1, 4, 8, 11, 13, 99)), pick[uint64](r, 0, 0, 8, 1<<21-1, 1<<63))
}

func frameHeader(r *rand.Rand) []byte {
	p := make([]byte, 12)
	if r.IntN(4) == 0 { // offloads, or a command of the control queue
		for i := range p {
			p[i] = byte(r.IntN(6))
		}
	}
	to := pick(r, goodMAC, broadcast, outsideMAC)
	return append(append(append(p, to[:]...), badMAC[:]...), 0x88, 0xB5)
}

// pageNumbers returns a random list of page numbers, which may include the pages of rings and tables.
func pageNumbers(r *rand.Rand) (p []byte) {
	first, step := pick[uint32](r, ringsAt>>12, scratchAt>>12, r.Uint32N(memorySize>>12), 1<<32-9), pick[uint32](r, 1, 2, 384, 512)
	for i := range r.Uint32N(64) {
		p = le.AppendUint32(p, first+i*step)
	}
	return p
}

func socketHeader(r *rand.Rand) []byte {
	p := le.AppendUint64(le.AppendUint64(nil, 3), 2)
	p = le.AppendUint32(le.AppendUint32(p, r.Uint32N(3)), 1<<16+r.Uint32N(4))
	p = le.AppendUint32(p, pick[uint32](r, 0, 1, 32<<10, 1<<31))
	p = le.AppendUint16(le.AppendUint16(p, 1), uint16(r.IntN(9)))
	return le.AppendUint32(le.AppendUint32(le.AppendUint32(p, r.Uint32N(4)), r.Uint32()), r.Uint32())
}

// badGuest is the driver of all devices of the bad VM. Its methods run on a vCPU.
type badGuest struct {
	*vm
	rand    *rand.Rand
	drivers map[int]*virtiotest.Driver // by slot
	scratch memory.GPA
}

// refused ends an action of the bad guest that its driver cannot go on with.
type refused struct{}

func (refused) Helper()               {}
func (refused) Fatalf(string, ...any) { panic(refused{}) }

// start resets a device and starts it with random features.
func (g *badGuest) start(i int) *virtiotest.Driver {
	slot := virtioDevices[i].slot
	delete(g.drivers, slot)
	d := g.attach(refused{}, slot, ringsAt+memory.GPA(i)*ringsSize)
	d.Start(^pick(g.rand, 0, virtio.FeaturePacked, virtio.FeatureEvent, g.rand.Uint64()), pick(g.rand, 256, 256, 256, 16, 1))
	g.drivers[slot] = d
	return d
}

// driver returns the driver of a device. It starts a device that does not work, unless the seed says otherwise.
func (g *badGuest) driver(i int) *virtiotest.Driver {
	d := g.drivers[virtioDevices[i].slot]
	if d == nil || d.Common(virtiotest.Status, 1)&(virtio.StatusDriverOK|virtio.StatusNeedsReset) != virtio.StatusDriverOK && g.rand.IntN(8) != 0 {
		return g.start(i)
	}
	return d
}

func (g *badGuest) put(p []byte) virtio.Buffer {
	if g.scratch < scratchAt || g.scratch+memory.GPA(len(p)) > buffersAt {
		g.scratch = scratchAt
	}
	b := virtio.Buffer{GPA: g.scratch, Len: uint64(len(p))}
	g.scratch += memory.GPA(len(p)+15) &^ 15
	if g.space.WriteAt(p, b.GPA) != nil {
		panic(refused{})
	}
	return b
}

// buffers makes n buffers of one shape.
func (g *badGuest) buffers(n int) []virtio.Buffer {
	r, list := g.rand, make([]virtio.Buffer, n)
	shape, at := r.IntN(7), buffersAt+memory.GPA(r.IntN(100))*2*mib
	for i := range list {
		b := &list[i]
		switch shape {
		case 0: // ordinary
			*b = virtio.Buffer{GPA: at + memory.GPA(i)<<12, Len: pick[uint64](r, 512, 2048, 4096)}
		case 1: // tiny and scattered
			*b = virtio.Buffer{GPA: buffersAt + (at+memory.GPA(i)*2*mib)%(memorySize-buffersAt), Len: r.Uint64N(3)}
		case 2, 3: // the same memory again and again
			*b = virtio.Buffer{GPA: buffersAt + 512, Len: mib}
		case 4: // nearly all RAM
			*b = virtio.Buffer{GPA: buffersAt, Len: memorySize - buffersAt}
		case 5: // edges
			*b = virtio.Buffer{
				GPA: pick(r, ^memory.GPA(0), ^memory.GPA(4095), 1<<63, memorySize-1, memorySize, 0xA0000, 0xF0000, layout.PCILowBase),
				Len: pick[uint64](r, 0, 1, 2048, 1<<32-1),
			}
		case 6: // over rings
			*b = virtio.Buffer{GPA: ringsAt + memory.GPA(r.IntN(len(virtioDevices)))*ringsSize + memory.GPA(r.IntN(8192)), Len: 512}
		}
	}
	return list
}

// table writes an indirect table.
func (g *badGuest) table(d *virtiotest.Driver, out, in []virtio.Buffer) virtio.Buffer {
	const next, write = 1, 2
	var p []byte
	all, loops := append(out[:len(out):len(out)], in...), g.rand.IntN(40) == 0
	for i, b := range all {
		flags, link := uint16(0), uint16((i+1)%len(all))
		if i >= len(out) {
			flags = write
		}
		if d.Features&virtio.FeaturePacked != 0 {
			flags, link = 0, flags
		} else if link != 0 || loops {
			flags |= next
		}
		p = le.AppendUint16(le.AppendUint16(le.AppendUint32(le.AppendUint64(p, uint64(b.GPA)), uint32(b.Len)), flags), link)
	}
	return g.put(p)
}

// offer makes one chain available many times, and mostly notifies.
func (g *badGuest) offer(i int) {
	const indirect = 4
	r, kind, d := g.rand, virtioDevices[i], g.driver(i)
	q := d.Queues[pick(r, 0, r.IntN(len(d.Queues)))]
	data := g.buffers(pick(r, 1, 1, 3, kind.buffers-2, kind.buffers-2, kind.buffers))
	var out, in []virtio.Buffer
	if kind.header != nil && (kind.slot == diskSlot || r.IntN(2) == 0) {
		out = append(out, g.put(kind.header(r)))
	}
	if r.IntN(2) == 0 {
		out = append(out, data...)
	} else {
		in = data
	}
	if kind.slot == diskSlot || r.IntN(4) == 0 { // a status, perhaps without a frame
		in = append(in, virtio.Buffer{GPA: buffersAt + memory.GPA(r.IntN(memorySize-buffersAt)), Len: 1})
	}
	b, flags := g.table(d, out, in), uint64(indirect)
	if r.IntN(8) == 0 {
		b, flags = data[0], r.Uint64N(8)
	}
	for n := range pick(r, 1, 1+r.IntN(q.Size()), q.Size()) {
		q.Offer(n, b, flags)
	}
	if r.IntN(8) != 0 {
		q.Notify()
	}
}

// disturb changes registers or rings of a device that may be at work.
func (g *badGuest) disturb(i int) {
	r, d := g.rand, g.driver(i)
	q := r.IntN(len(d.Queues))
	switch r.IntN(7) {
	case 0:
		d.Reset()
	case 1:
		d.SetCommon(virtiotest.QueueSelect, 2, uint64(q))
		d.SetCommon(virtiotest.QueueReset, 2, 1)
		d.SetCommon(virtiotest.QueueEnable, 2, 1)
	case 2:
		d.SetCommon(r.Uint64N(0x20)*2, 2, pick(r, 0, 1, r.Uint64()))
	case 3:
		d.SetConfig(r.Uint64N(16)*4, 4, r.Uint64())
	case 4:
		d.Queues[q].Scribble(le.AppendUint64(nil, r.Uint64()&r.Uint64()))
	case 5:
		d.Queues[q].Skip(r.IntN(300))
	case 6: // configuration space, but for the BARs, without which the driver finds nothing
		at := uint64(layout.PCIConfigBase) + uint64(virtioDevices[i].slot)<<15
		d.Write(at+pick(r, 4, 0x40+r.Uint64N(0x60)*2), 2, r.Uint64())
	}
	d.Queues[q].Notify()
}

// legacy accesses the devices of the PC.
func (g *badGuest) legacy() {
	r := g.rand
	for range 50 {
		p := make([]byte, pick(r, 1, 1, 2, 4))
		devices.PutValue(p, pick(r, r.Uint64(), r.Uint64N(32)))
		bus, at := g.pio, r.Uint64N(8)+pick[uint64](r, layout.PIC1Port, layout.PIC2Port, layout.PITPort, 0x60, layout.RTCPort, 0x90,
			layout.COM1Port, layout.ELCRPort, layout.PMBase, layout.PMTimerPort, layout.PCIPort)
		if r.IntN(4) == 0 {
			bus, at = g.mmio, uint64(layout.IOAPICBase)+pick[uint64](r, 0, 0x10, 0x40, r.Uint64N(0x100))
		}
		if r.IntN(3) == 0 || endsMachine(at, len(p)) {
			bus.Read(at, p)
		} else {
			bus.Write(at, p)
		}
	}
}

// endsMachine reports whether a write may reset the VM or turn it off, which would end the run.
func endsMachine(port uint64, n int) bool {
	for _, p := range []uint64{0x64, 0x92, layout.ResetPort, layout.PM1CntPort + 1} {
		if p-port < uint64(n) {
			return true
		}
	}
	return false
}

// flushAndReset has the disk take one request, and resets it meanwhile.
func (g *badGuest) flushAndReset() {
	d := g.start(0)
	d.Queues[0].Add([]virtio.Buffer{g.put(le.AppendUint64(le.AppendUint64(nil, 4), 0))}, []virtio.Buffer{g.put([]byte{0})})
	d.Queues[0].Notify()
	d.Reset()
}
