package vmxnet3

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/network/nettest"
)

var le, be = binary.LittleEndian, binary.BigEndian

// model is a NIC as Linux's vmxnet3_defs.h describes it, with the demands that Linux's driver
// meets for ESXi. It panics if the driver breaks a rule.
type model struct {
	machine  *pcitest.Machine
	function *pcitest.Function

	mu               sync.Mutex
	revision, upt    uint32 // selected
	address          uint64 // of the shared memory
	result           uint32
	shared           []byte // nil unless it is active
	tx, rx           []*modelQueue
	rxMode           uint32
	masked, pending  [25]bool
	cause            bool
	interrupts       [25]int
	sent             [][]byte
	segmented, queue int // frames; the transmit queue of the last

	revisions  uint32
	maskMode   uint32
	down       bool
	stopped    bool // it does not send
	refusals   int  // of activations
	wantsIndex bool // it uses only the receive descriptors before the producer index
	skips      bool // a descriptor before each frame, and an empty buffer after it
}

type modelRing struct {
	addr            uint64
	size, next, gen uint32
	producer        uint32
}

type modelQueue struct {
	rings     [3]modelRing // the last is the completion ring
	interrupt byte
}

// dataPath is BAR 0.
type dataPath struct{ *model }

func newModel(vectors int) *model {
	m := &model{machine: pcitest.New(), function: pcitest.NewFunction(0x15ad, 0x07b0, 0x020000), revisions: 0x7f}
	m.function.SetBAR32(0, 4096, dataPath{m})
	m.function.SetBAR32(1, 4096, m)
	if vectors > 0 {
		m.function.AddMSIX(vectors, 4)
	}
	m.machine.Plug(pci.Address{Device: 3}, m.function)
	return m
}

func (m *model) with(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *model) word(off int) *atomic.Uint32 { return &dma.View[atomic.Uint32](m.shared[off:])[0] }

func (m *model) Load(off uint32, _ int) (v uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if off == 0x38 && m.cause {
		m.cause = false
		return 1
	}
	return uint64(map[uint32]uint32{0: m.revisions, 8: 1, 0x20: m.result, 0x28: 0x12005452, 0x30: 0x5634}[off])
}

func (m *model) Store(off uint32, _ int, v uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch off {
	case 0:
		m.revision = uint32(v)
	case 8:
		m.upt = uint32(v)
	case 0x10:
		m.address = v
	case 0x18:
		m.address |= v << 32
	case 0x20:
		m.result = m.command(uint32(v))
	case 0x40:
		if m.shared != nil {
			m.word(696).And(^uint32(v))
		}
	}
}

func (m *model) command(code uint32) uint32 {
	switch code {
	case 0xcafe0000:
		if m.refusals > 0 {
			m.refusals--
			return 1
		}
		m.activate()
	case 0xcafe0001:
		m.shared = nil
	case 0xcafe0002:
		m.shared = nil
		m.address = 0
		m.rxMode = 0
		m.stopped = false
		m.tx = nil
		m.rx = nil
	case 0xcafe0003:
		m.rxMode = le.Uint32(m.shared[120:])
	case 0xf00d0002:
		if !m.down {
			return 10000<<16 | 1
		}
	case 0xf00d0008:
		return m.maskMode << 2
	}
	return 0
}

func must(ok bool, rule string) {
	if !ok {
		panic(rule)
	}
}

func (m *model) activate() {
	s := m.machine.Mem.At(m.address, 720)
	tx, rx := int(s[62]), int(s[63])
	must(m.revision&m.revisions != 0 && m.revision&(m.revision-1) == 0 && m.upt == 1, "one revision is selected")
	must(le.Uint32(s) == 3133079265 && le.Uint32(s[56:]) <= 9000 && m.tx == nil, "magic, MTU, a reset before")
	must(tx&(tx-1) == 0 && rx&(rx-1) == 0 && int(le.Uint32(s[52:])) == 256*(tx+rx) && le.Uint64(s[40:])%128 == 0, "the table of queues")
	must(s[24]&0xc == 0 && (s[24]&2 != 0) == (rx > 1) && s[82] < s[81], "features, the interrupt of events")
	for i := range tx + rx {
		b := m.machine.Mem.At(le.Uint64(s[40:])+uint64(256*i), 256)
		q := &modelQueue{interrupt: b[72]}
		for k := range q.rings {
			r := modelRing{addr: le.Uint64(b[16+8*k:]), size: le.Uint32(b[56+4*k:]), gen: 1}
			must(r.addr != 0 && r.addr%512 == 0 && r.size != 0 && r.size%32 == 0 && r.size <= 4096, "a ring's address and size")
			q.rings[k] = r
		}
		must(q.interrupt < s[81], "a queue's interrupt")
		if i < tx {
			must(q.rings[1].size == q.rings[0].size && q.rings[2].size == q.rings[0].size, "the sizes of transmit rings")
			m.tx = append(m.tx, q)
			continue
		}
		must(q.rings[2].size >= q.rings[0].size+q.rings[1].size, "the size of a completion ring")
		m.rx = append(m.rx, q)
		if m.wantsIndex {
			b[0] = 1
		}
	}
	m.shared, m.pending = s, [25]bool{}
	for i := range m.masked {
		m.masked[i] = true
	}
}

func (dataPath) Load(uint32, int) uint64 { panic("BAR 0 is not read") }

func (m dataPath) Store(off uint32, _ int, v uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := int(off & 0x1ff / 8)
	switch {
	case m.shared == nil:
	case off < 0x600:
		m.masked[i] = v != 0
		if m.pending[i] {
			m.raise(byte(i))
		}
	case off < 0x800:
		m.tx[i].rings[0].producer = uint32(v)
		m.transmit(i)
	default:
		m.rx[i].rings[(off-0x800)/0x200].producer = uint32(v)
	}
}

func (m *model) raise(i byte) {
	if m.pending[i] = m.masked[i] || m.word(108).Load()&1 != 0; m.pending[i] {
		return
	}
	m.masked[i], m.cause = m.shared[80] != 0, true
	m.interrupts[i]++
	m.function.Interrupt(int(i))
}

func (m *model) event(bits uint32) {
	m.word(696).Or(bits)
	m.raise(m.shared[82])
}

// step returns the next entry of a ring as doublewords, with its index and generation.
func (m *model) step(r *modelRing) (w []atomic.Uint32, index, gen uint32) {
	w, index, gen = dma.View[atomic.Uint32](m.machine.Mem.At(r.addr+16*uint64(r.next), 16)), r.next, r.gen
	r.next++
	if r.next == r.size {
		r.next, r.gen = 0, r.gen^1
	}
	return w, index, gen
}

func (m *model) complete(q *modelQueue, words [4]uint32) {
	_, index, gen := m.step(&q.rings[2])
	w := dma.View[atomic.Uint64](m.machine.Mem.At(q.rings[2].addr+16*uint64(index), 16))
	w[0].Store(uint64(words[0]) | uint64(words[1])<<32)
	w[1].Store(uint64(words[2]) | uint64(words[3]|gen<<31)<<32)
}

func (m *model) buffer(w []atomic.Uint32, n int) (pieces [][]byte) {
	addr := uint64(w[0].Load()) | uint64(w[1].Load())<<32
	for end := addr + uint64(n); addr < end; addr = addr&^4095 + 4096 {
		pieces = append(pieces, m.machine.Mem.At(addr, int(min(end, addr&^4095+4096)-addr)))
	}
	return pieces
}

func (m *model) transmit(queue int) {
	q := m.tx[queue]
	for r := &q.rings[0]; !m.stopped && r.next != r.producer; {
		var frame []byte
		var first [2]uint32
		for {
			w, index, gen := m.step(r)
			must(w[2].Load()>>14&1 == gen, "the generation of a transmit descriptor")
			if frame == nil {
				first = [2]uint32{w[2].Load(), w[3].Load()}
			}
			frame = append(frame, slices.Concat(m.buffer(w, int((w[2].Load()-1)&0x3fff+1))...)...)
			if w[3].Load()&(1<<12) != 0 {
				must(w[3].Load()&(1<<13) != 0, "a completion is requested")
				m.complete(q, [4]uint32{index})
				break
			}
		}
		m.queue = queue
		m.offload(frame, int(first[1]>>10&3), int(first[1]&0x3ff), int(first[0]>>18))
		m.raise(q.interrupt)
	}
}

func (m *model) offload(frame []byte, mode, header, mss int) {
	switch mode {
	case 2:
		be.PutUint16(frame[mss:], ^nettest.Sum(frame[header:]))
		fallthrough
	case 0:
		m.sent = append(m.sent, frame)
		return
	}
	m.segmented++
	ip := 14
	if be.Uint16(frame[12:]) == 0x8100 {
		ip = 18
	}
	for at := header; at < len(frame); at += mss {
		s, tcp := slices.Concat(frame[:header], frame[at:min(len(frame), at+mss)]), ip+40
		if s[ip]>>4 == 4 {
			tcp = ip + int(s[ip]&15)*4
			be.PutUint16(s[ip+2:], uint16(len(s)-ip))
			be.PutUint16(s[ip+10:], ^nettest.Sum(s[ip:tcp]))
		} else {
			be.PutUint16(s[ip+4:], uint16(len(s)-tcp))
		}
		be.PutUint32(s[tcp+4:], be.Uint32(s[tcp+4:])+uint32(at-header))
		be.PutUint16(s[tcp+16:], ^nettest.Sum(append(be.AppendUint16(nil, uint16(len(s)-tcp)), s[tcp:]...)))
		m.sent = append(m.sent, s)
	}
}

// rssQueue is the receive queue of a frame.
func (m *model) rssQueue(frame []byte) int {
	if len(m.rx) == 1 || be.Uint16(frame[12:]) == 0x88b5 || be.Uint16(frame[16:]) == 0x88b5 {
		return 0
	}
	c := m.machine.Mem.At(le.Uint64(m.shared[656:]), int(le.Uint32(m.shared[652:])))
	must(le.Uint32(m.shared[648:]) == 1 && len(c) == 176 && le.Uint16(c) == 15 && c[2] == 1 && c[4] == 40, "the RSS configuration")
	return int(c[48+nettest.RSS(c[8:48], frame)%uint32(le.Uint16(c[6:]))])
}

// arrive receives a frame, and returns its queue. The last completion also gets the bits of status.
func (m *model) arrive(frame []byte, status [4]uint32) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	must(m.rxMode&0x10 != 0, "promiscuous mode")
	queue := m.rssQueue(frame)
	q := m.rx[queue]
	if m.skips {
		m.step(&q.rings[0])
	}
	for n, last := 0, false; !last; n++ {
		ring := min(n, 1)
		must(!m.wantsIndex || q.rings[ring].next != q.rings[ring].producer, "the producer index")
		w, index, gen := m.step(&q.rings[ring])
		must(w[2].Load()>>31 == gen && int(w[2].Load()>>14&1) == ring, fmt.Sprint("a free descriptor in ring ", ring))
		must(n < int(le.Uint16(m.shared[60:])), "the number of buffers of a frame")
		length := 0
		for _, p := range m.buffer(w, int(w[2].Load()&0x3fff)) {
			length += copy(p, frame[length:])
		}
		frame = frame[length:]
		c := [4]uint32{index | uint32(1-ring)<<15 | uint32(queue+ring*len(m.rx))<<16, 0, uint32(length), 3 << 24}
		if last = len(frame) == 0 && (!m.skips || length == 0); last {
			c = [4]uint32{c[0] | 1<<14 ^ status[0], 0, c[2] | status[2], c[3] | status[3]}
		}
		m.complete(q, c)
	}
	m.raise(q.interrupt)
	return queue
}

func (m *model) take() (sent [][]byte) {
	m.with(func() { sent, m.sent = m.sent, nil })
	return sent
}
