package pvscsi

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/drivers/scsi/scsitest"
)

var le = binary.LittleEndian

// model is an adapter as Linux's vmw_pvscsi.h describes it. It panics if the driver breaks a rule.
type model struct {
	machine  *pcitest.Machine
	function *pcitest.Function

	mu                    sync.Mutex
	targets               map[byte]scsitest.Target
	command               uint32
	words                 []byte
	state                 []atomic.Uint32 // nil until the rings are set up
	requests, completions []uint64        // pages
	status, mask          uint32
	held                  [][]byte // requests without an answer
	resets, aborts        int

	// Faults.
	qemu       bool     // it has no CONFIG command
	hostStatus []uint16 // of the next READs and WRITEs; holdIt keeps one
	deafTarget int      // never answers; -1: none
	deaf       bool     // no target does
	noAborts   bool
	noRings    bool
}

// Values of hostStatus that the adapter does not have.
const (
	holdIt   = 0xffff
	halfData = 0xfffe // success, with half of the data
)

// ports is VMware's BAR 0, which the driver must not use.
type ports struct{}

func (ports) Load(uint32, int) uint64   { panic("I/O ports") }
func (ports) Store(uint32, int, uint64) { panic("I/O ports") }

func newModel(targets map[byte]scsitest.Target, msix bool) *model {
	m := &model{machine: pcitest.New(), function: pcitest.NewFunction(0x15ad, 0x07c0, 0x010700), targets: targets, deafTarget: -1}
	m.function.SetBAR(0, 16, true, ports{})
	m.function.SetBAR(1, 0x8000, false, m)
	if msix {
		m.function.AddMSIX(24, 4)
	}
	m.machine.Plug(pci.Address{Device: 3}, m.function)
	return m
}

func (m *model) with(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *model) Load(off uint32, _ int) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if off == 0x100c {
		return uint64(m.status)
	}
	return 0
}

func (m *model) Store(off uint32, width int, v uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch off {
	case 0:
		m.command, m.words = uint32(v), nil
		m.execute()
	case 4:
		m.words = le.AppendUint32(m.words, uint32(v))
		m.execute()
	case 0x100c:
		m.status &^= uint32(v)
	case 0x2010:
		m.mask = uint32(v)
		m.interrupt()
	case 0x3014, 0x4018:
		m.kick(off == 0x4018)
	default:
		panic("no such register")
	}
}

func (m *model) interrupt() {
	if m.status&m.mask != 0 {
		m.function.Interrupt(0)
	}
}

// execute executes the adapter's command once it has all its words.
func (m *model) execute() {
	w := m.words
	if len(w) < map[uint32]int{3: 528, 6: 16, 7: 24}[m.command] {
		return
	}
	switch m.command {
	case 1:
		m.resets++
		m.state = nil
		m.held = nil
		m.status = 0
		m.mask = 0
	case 3:
		if m.noRings {
			return
		}
		m.state = dma.View[atomic.Uint32](m.machine.Mem.At(le.Uint64(w[8:])<<12, 24))
		m.requests, m.completions = pages(w[16:], le.Uint32(w)), pages(w[272:], le.Uint32(w[4:]))
		for i, n := range []int{len(m.requests) * 32, len(m.completions) * 128} {
			m.state[3*i].Store(0)
			m.state[3*i+1].Store(0)
			m.state[3*i+2].Store(map[int]uint32{32: 5, 64: 6, 128: 7, 256: 8}[n])
		}
	case 6:
		m.aborts++
		i := slices.IndexFunc(m.held, func(r []byte) bool { return le.Uint64(r) == le.Uint64(w) && uint32(r[67]) == le.Uint32(w[8:]) })
		if i >= 0 && !m.noAborts {
			m.complete(m.held[i], 0, 0, 0x26, 0)
			m.held = slices.Delete(m.held, i, i+1)
		}
	case 7:
		if !m.qemu && le.Uint64(w[8:]) == 0x2120<<32 && le.Uint32(w[16:]) == 0x1958 {
			page := m.machine.Mem.At(le.Uint64(w), 480)
			clear(page)
			page[472] = 65
		}
	default:
		panic("no such command")
	}
}

func pages(list []byte, n uint32) (all []uint64) {
	for i := range n {
		all = append(all, le.Uint64(list[8*i:])<<12)
	}
	return all
}

func (m *model) entry(pages []uint64, index uint32, size int) []byte {
	at := int(index) * size % (len(pages) << 12)
	return m.machine.Mem.At(pages[at>>12]+uint64(at&4095), size)
}

func (m *model) kick(readsAndWrites bool) {
	for m.state != nil && m.state[1].Load() != m.state[0].Load() {
		r := slices.Clone(m.entry(m.requests, m.state[1].Add(1)-1, 128))
		rw := r[40]&0x1d == 8
		if context := le.Uint64(r); context == 0 || context>>32 != 0 || r[65] != 0x20 || r[66] != 0 || readsAndWrites && !rw {
			panic("context, tag, bus or doorbell")
		}
		var host uint16
		if (rw || r[40] == 0x4d) && len(m.hostStatus) > 0 {
			host, m.hostStatus = m.hostStatus[0], m.hostStatus[1:]
		}
		switch {
		case host == holdIt || m.deaf || int(r[67]) == m.deafTarget:
			m.held = append(m.held, r)
		case host == halfData:
			m.complete(r, le.Uint64(r[16:])/2, 0, 0, 0)
		case host != 0:
			m.complete(r, 0, 0, host, 0)
		case m.targets[r[67]] == nil:
			m.complete(r, 0, 0, 0x11, 0)
		default:
			m.serve(r)
		}
	}
}

// buffers follows a request's scatter-gather list.
func (m *model) buffers(r []byte) (all [][]byte) {
	add := func(addr, n uint64) {
		for end := addr + n; addr < end; addr = addr&^4095 + 4096 {
			all = append(all, m.machine.Mem.At(addr, int(min(end, addr&^4095+4096)-addr)))
		}
	}
	addr, left := le.Uint64(r[8:]), le.Uint64(r[16:])
	if r[36]&1 == 0 {
		add(addr, left)
		return all
	}
	for i := 1; left > 0; i++ {
		e := m.machine.Mem.At(addr, 16*i)[16*(i-1):] // within one page
		add(le.Uint64(e), uint64(le.Uint32(e[8:])))
		left -= uint64(le.Uint32(e[8:]))
	}
	return all
}

func (m *model) serve(r []byte) {
	buffers, length := m.buffers(r), le.Uint64(r[16:])
	var out []byte
	if r[36]&0x10 != 0 {
		out = slices.Concat(buffers...)
	}
	reply := m.targets[r[67]].Execute(uint16(r[58]), r[40:][:r[56]], out)
	if len(reply.Data) > 0 && r[36]&8 == 0 {
		panic("the direction")
	}
	n := 0
	for _, b := range buffers {
		n += copy(b, reply.Data[n:])
	}
	if reply.Status == 0 {
		n += len(out)
	}
	var host uint16
	if m.qemu && uint64(n) < length {
		host = 0x12
	}
	sense := copy(m.machine.Mem.At(le.Uint64(r[24:]), int(le.Uint32(r[32:]))), reply.Sense)
	m.complete(r, uint64(n), uint32(sense), host, uint16(reply.Status))
}

func (m *model) complete(r []byte, n uint64, sense uint32, host, status uint16) {
	if m.state[3].Load()-m.state[4].Load() >= 1<<m.state[5].Load() {
		panic("the completion ring overflows")
	}
	c := m.entry(m.completions, m.state[3].Load(), 32)
	le.AppendUint16(le.AppendUint16(le.AppendUint32(le.AppendUint64(append(c[:0], r[:8]...), n), sense), host), status)
	m.state[3].Add(1)
	m.status |= 1
	m.interrupt()
}
