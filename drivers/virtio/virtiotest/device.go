package virtiotest

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/drivers/dma"
	"ringo/drivers/pci/pcitest"
)

// Device is a virtio device over PCI.
type Device struct {
	Function *pcitest.Function
	Features uint64 // offered; version 1 comes by itself
	Config   []byte
	QueueMax uint16
	// Serve carries out a chain: what the driver gives to be read, and where it wants
	// an answer. It gives the number of bytes written. A chain that gives -1 waits for
	// Answer. Calls come one after another.
	Serve func(queue int, in, out [][]byte) int

	m      *pcitest.Machine
	mu     sync.Mutex
	regs   [0x38]byte
	driver uint64 // features that it has taken
	queues []queue
	isr    byte
	resets int
	counts Counts
}

// Counts is how often driver and device have called for each other.
type Counts struct{ Notifications, Interrupts int }

type queue struct {
	size      uint16
	vector    uint16
	on        bool
	addr      [3]uint64 // descriptors, available, used
	seen      uint16
	completed uint16
	waiting   []waiting
}

// waiting is a chain without an answer.
type waiting struct {
	head uint16
	out  [][]byte
}

// The structures' places in base address register 0.
const (
	commonAt = 0
	isrAt    = 0x1000
	configAt = 0x2000
	notifyAt = 0x3000

	version1 = 1 << 32
	event    = 1 << 29
	noVector = 0xffff
)

// New makes a device of a kind with n queues. Function is still to be plugged in.
func New(m *pcitest.Machine, id, n int) *Device {
	d := &Device{Function: pcitest.NewFunction(0x1af4, uint16(0x1040+id), 0), QueueMax: 256, m: m, queues: make([]queue, n)}
	d.Function.SetBAR(0, 0x4000, false, d)
	for kind, at := range map[byte]uint32{1: commonAt, 2: notifyAt, 3: isrAt, 4: configAt} {
		body := make([]byte, 18)
		body[1] = kind
		binary.LittleEndian.PutUint32(body[6:], at)
		binary.LittleEndian.PutUint32(body[14:], 4)
		d.Function.AddCapability(9, body)
	}
	return d
}

// Resets is how often the driver has reset the device.
func (d *Device) Resets() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.resets
}

// Counts gives the counts since the last call.
func (d *Device) Counts() (c Counts) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c, d.counts = d.counts, Counts{}
	return c
}

// Agreed gives the features that the driver has taken. Serve may call it.
func (d *Device) Agreed() uint64 { return d.driver }

// Load implements pcitest.Model.
func (d *Device) Load(off uint32, width int) (v uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	b := d.regs[:]
	switch {
	case off >= configAt:
		b, off = d.Config, off-configAt
	case off >= isrAt:
		v, d.isr = uint64(d.isr), 0
		return v
	}
	for i := range width {
		if int(off)+i < len(b) {
			v |= uint64(b[int(off)+i]) << (8 * i)
		}
	}
	return v
}

// Store implements pcitest.Model.
func (d *Device) Store(off uint32, width int, v uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if off >= notifyAt {
		d.counts.Notifications++
		d.notified(int(v))
		return
	}
	for i := range width {
		d.regs[int(off)+i] = byte(v >> (8 * i))
	}
	d.written(off, v)
}

func (d *Device) reg16(off int) uint16    { return binary.LittleEndian.Uint16(d.regs[off:]) }
func (d *Device) set16(off int, v uint16) { binary.LittleEndian.PutUint16(d.regs[off:], v) }

func (d *Device) written(off uint32, v uint64) {
	q := &d.queues[min(int(d.reg16(0x16)), len(d.queues)-1)]
	switch {
	case off == 0: // which half of the features
		binary.LittleEndian.PutUint32(d.regs[4:], uint32((d.Features|version1)>>(32*v)))
	case off == 0xc:
		half := d.regs[8]
		d.driver = d.driver&^(0xffffffff<<(32*half)) | v<<(32*half)
	case off == 0x14 && v == 0:
		d.resets++
		clear(d.queues)
		clear(d.regs[:])
	case off == 0x16:
		d.set16(0x18, d.QueueMax)
		d.set16(0x1e, d.reg16(0x16))
	case off == 0x18:
		q.size = uint16(v)
	case off == 0x1a:
		q.vector = uint16(v)
	case off == 0x1c:
		q.on = v == 1
	case off >= 0x20 && off < 0x38:
		a := &q.addr[(off-0x20)/8]
		shift := off & 4 * 8
		*a = *a&^(0xffffffff<<shift) | v<<shift
	}
}

// word is one of a ring's words, which the driver uses meanwhile.
func (d *Device) word(addr uint64) *atomic.Uint32 {
	return &dma.View[atomic.Uint32](d.m.Mem.At(addr&^3, 4))[0]
}

func (d *Device) read16(addr uint64) uint16 { return uint16(d.word(addr).Load() >> (addr & 2 * 8)) }

// notified carries out all chains that are new.
func (d *Device) notified(n int) {
	q := &d.queues[n]
	if !q.on || d.regs[0x14]&4 == 0 {
		panic(fmt.Sprintf("queue %d is notified, which is not at work", n))
	}
	before := q.completed
	for ; q.seen != d.read16(q.addr[1]+2); q.seen++ {
		head := d.read16(q.addr[1] + 4 + 2*uint64(q.seen%q.size))
		in, out := d.chain(q.addr[0], head, nil, nil)
		if wrote := d.Serve(n, in, out); wrote >= 0 {
			d.complete(q, head, wrote)
		} else {
			q.waiting = append(q.waiting, waiting{head, out})
		}
	}
	d.publish(q, before)
}

// Answer writes into the first chain of a queue that waits, if there is one.
func (d *Device) Answer(queue int, data []byte) bool { return d.AnswerAt(queue, 0, data) }

// AnswerAt writes each part into a chain that waits, from the i-th on, if there are so many.
// The driver sees them all at once.
func (d *Device) AnswerAt(queue, i int, parts ...[]byte) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	q := &d.queues[queue]
	if len(q.waiting) < i+len(parts) {
		return false
	}
	before := q.completed
	for k, data := range parts {
		wrote := 0
		for _, piece := range q.waiting[i+k].out {
			wrote += copy(piece, data[wrote:])
		}
		d.complete(q, q.waiting[i+k].head, wrote)
	}
	q.waiting = slices.Delete(q.waiting, i, i+len(parts))
	d.publish(q, before)
	return true
}

func (d *Device) complete(q *queue, head uint16, wrote int) {
	at := q.addr[2] + 4 + 8*uint64(q.completed%q.size)
	d.word(at).Store(uint32(head))
	d.word(at + 4).Store(uint32(wrote))
	q.completed++
}

// publish shows the driver what was completed since before, and interrupts if it wants that.
func (d *Device) publish(q *queue, before uint16) {
	d.word(q.addr[2]).Store(uint32(q.completed) << 16)
	wants := before != q.completed && d.read16(q.addr[1])&1 == 0
	if d.driver&event != 0 {
		at := q.addr[2] + 4 + 8*uint64(q.size) // say when to notify
		d.word(at).Store(uint32(q.seen))
		wants = q.completed-d.read16(q.addr[1]+4+2*uint64(q.size))-1 < q.completed-before
	}
	if wants && q.vector != noVector {
		d.counts.Interrupts++
		d.isr = 1
		vector := int(q.vector)
		d.mu.Unlock()
		d.Function.Interrupt(vector)
		d.mu.Lock()
	}
}

// chain follows the descriptors from one on.
func (d *Device) chain(table uint64, i uint16, in, out [][]byte) (_, _ [][]byte) {
	for {
		e := d.m.Mem.At(table+16*uint64(i), 16)
		addr, n, flags := binary.LittleEndian.Uint64(e), binary.LittleEndian.Uint32(e[8:]), binary.LittleEndian.Uint16(e[12:])
		if flags&4 != 0 {
			return d.chain(addr, 0, in, out)
		}
		for n > 0 {
			k := min(n, uint32(4096-addr%4096))
			piece := d.m.Mem.At(addr, int(k))
			if flags&2 != 0 {
				out = append(out, piece)
			} else {
				in = append(in, piece)
			}
			addr, n = addr+uint64(k), n-k
		}
		if flags&1 == 0 {
			return in, out
		}
		i = binary.LittleEndian.Uint16(e[14:])
	}
}
