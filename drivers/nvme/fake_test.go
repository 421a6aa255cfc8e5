package nvme

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
)

// fake is an NVMe controller with one namespace of 512-byte or 4 KiB sectors. It
// carries out commands in any order, on a goroutine of its own.
type fake struct {
	edit func(kind, namespace uint32, t []byte) // changes Identify data
	more func(*command) status                  // carries out other admin commands

	t       *testing.T
	m       *pcitest.Machine
	f       *pcitest.Function
	shift   int
	data    []byte
	queues  int
	vectors int

	mu      sync.Mutex
	regs    [0x1000]byte
	sq      map[uint32]*fakeQueue
	cq      map[uint32]*fakeQueue
	todo    []work
	r       *rand.Rand
	swallow int                          // so many commands are never answered
	lost    []work                       // those
	aborts  bool                         // it can abort them
	judge   func(c *command) (st status) // may refuse a command
	count   map[uint32]int               // of NVM commands, by opcode
	mdts    byte
	resets  int
	slow    time.Duration // until it is ready
	settle  time.Duration // after CC.EN is cleared, during which a read of CSTS hangs it
	busy    time.Duration // that Set Features and a shutdown take
	settled time.Time
	stopped bool
	work    *sync.Cond
}

type fakeQueue struct {
	addr  uint64
	size  uint32
	head  uint32 // for sq: what was taken
	tail  uint32 // for cq: what was written
	phase uint32
	cq    uint32 // of an sq
	irq   int
}

type work struct {
	queue uint32
	cmd   command
	epoch int
}

func newFake(t *testing.T, m *pcitest.Machine, shift int) *fake {
	f := &fake{
		t: t, m: m, f: pcitest.NewFunction(0x1b36, 0x10, Class), shift: shift, data: make([]byte, 4<<20), queues: 4, vectors: 8,
		r: rand.New(rand.NewPCG(1, 2)), count: map[uint32]int{}, mdts: 5,
	}
	f.work = sync.NewCond(&f.mu)
	binary.LittleEndian.PutUint64(f.regs[regCAP:], 1<<37|10<<24|1<<16|1023)
	f.f.SetBAR(0, 16<<10, false, f)
	return f
}

// plug puts the controller into the machine and starts the driver.
func (f *fake) plug() *Controller {
	if f.vectors > 0 {
		f.f.AddMSIX(f.vectors, 4)
	}
	f.m.Plug(pci.Address{Device: 3}, f.f)
	go f.run()
	f.t.Cleanup(f.stop)
	c, err := Open(pci.Scan(f.m)[0])
	require.NoError(f.t, err)
	require.Len(f.t, c.Disks(), 1)
	return c
}

func (f *fake) stop() {
	f.mu.Lock()
	f.stopped = true
	f.work.Broadcast()
	f.mu.Unlock()
	f.m.Close()
}

func (f *fake) Load(off uint32, width int) (v uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if off == regCSTS && time.Now().Before(f.settled) {
		return 1<<32 - 1
	}
	for i := range width {
		v |= uint64(f.regs[int(off)+i]) << (8 * i)
	}
	return v
}

func (f *fake) Store(off uint32, width int, v uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if off >= regDoorbell {
		f.doorbell((off-regDoorbell)/4, uint32(v))
		return
	}
	for i := range width {
		f.regs[int(off)+i] = byte(v >> (8 * i))
	}
	if off == regCC {
		f.control(uint32(v))
	}
}

func (f *fake) reg(off int) uint64 { return binary.LittleEndian.Uint64(f.regs[off:]) }

func (f *fake) control(v uint32) {
	ready := f.regs[regCSTS]&cstsReady != 0
	if v&ccEnable == 0 {
		f.settled = time.Now().Add(f.settle)
	}
	switch on := v&ccEnable != 0; {
	case on && !ready:
		f.sq = map[uint32]*fakeQueue{0: {addr: f.reg(regASQ), size: uint32(f.reg(regAQA)&0xfff) + 1}}
		f.cq = map[uint32]*fakeQueue{0: {addr: f.reg(regACQ), size: uint32(f.reg(regAQA)>>16&0xfff) + 1, phase: phaseBit}}
		if f.slow == 0 {
			f.regs[regCSTS] = cstsReady
			break
		}
		time.AfterFunc(f.slow, func() {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.regs[regCSTS] = cstsReady
		})
	case !on && ready:
		f.resets++
		f.todo, f.lost = nil, nil
		f.sq, f.cq = nil, nil
		f.regs[regCSTS] = 0
	}
	if v>>14&3 == 1 && f.busy > 0 {
		time.AfterFunc(f.busy, func() { f.Store(regCSTS, 1, cstsReady|cstsStopped) })
	} else if v>>14&3 == 1 {
		f.regs[regCSTS] = f.regs[regCSTS]&^cstsMask | cstsStopped
	}
}

// doorbell takes what is new in a queue.
func (f *fake) doorbell(n, v uint32) {
	if n%2 == 1 {
		return // completions are never so many that they wait
	}
	q := f.sq[n/2]
	require.NotNil(f.t, q, "doorbell of a queue that is not there")
	for ; q.head != v; q.head = (q.head + 1) % q.size {
		c := dma.View[command](f.m.Mem.At(q.addr+uint64(q.head)*64, 64))[0]
		f.todo = append(f.todo, work{n / 2, c, f.resets})
	}
	f.work.Broadcast()
}

// run carries out commands until the test ends.
func (f *fake) run() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for !f.stopped {
		if len(f.todo) == 0 {
			f.work.Wait()
			continue
		}
		i := f.r.IntN(len(f.todo))
		w := f.todo[i]
		f.todo = append(f.todo[:i], f.todo[i+1:]...)
		var st status
		var result uint32
		if w.queue == 0 {
			if busy := f.busy; busy > 0 && w.cmd.op&0xff == adminSetFeatures {
				f.mu.Unlock()
				time.Sleep(busy)
				f.mu.Lock()
			}
			st, result = f.adminCommand(&w.cmd)
		} else {
			if f.swallow > 0 {
				f.swallow--
				f.lost = append(f.lost, w)
				continue
			}
			st = f.ioCommand(&w.cmd)
		}
		f.complete(w, st, result)
	}
}

func (f *fake) complete(w work, st status, result uint32) {
	q := f.cq[f.sq[w.queue].cq]
	e := &dma.View[completion](f.m.Mem.At(q.addr+uint64(q.tail)*16, 16))[0]
	e.result = result
	e.id.Store(w.cmd.op>>16 | q.phase | uint32(st)<<17)
	if q.tail = (q.tail + 1) % q.size; q.tail == 0 {
		q.phase ^= phaseBit
	}
	f.mu.Unlock()
	f.f.Interrupt(q.irq)
	f.mu.Lock()
}

func (f *fake) adminCommand(c *command) (st status, result uint32) {
	id, size := c.dword[0]&0xffff, c.dword[0]>>16+1
	switch c.op & 0xff {
	case adminIdentify:
		f.identify(c, f.m.Mem.At(c.prp[0], 4096))
	case adminSetFeatures:
		return 0, uint32(f.queues-1) * 0x10001
	case adminCreateCQ:
		f.cq[id] = &fakeQueue{addr: c.prp[0], size: size, phase: phaseBit, irq: int(c.dword[1] >> 16)}
	case adminCreateSQ:
		f.sq[id] = &fakeQueue{addr: c.prp[0], size: size, cq: c.dword[1] >> 16}
	case adminAbort:
		for i, w := range f.lost {
			if f.aborts && w.queue == c.dword[0]&0xffff && w.cmd.op>>16 == c.dword[0]>>16 {
				f.lost = slices.Delete(f.lost, i, i+1)
				f.complete(w, 7, 0)
				return 0, 0
			}
		}
		return 0, 1 // too late
	default:
		if f.more != nil {
			return f.more(c), 0
		}
		return 1 | doNotRetry, 0
	}
	return 0, 0
}

func (f *fake) identify(c *command, t []byte) {
	switch c.dword[0] {
	case identifyController:
		copy(t[4:], "0042                ")
		copy(t[24:], "Fake disk           ")
		t[77] = f.mdts
		binary.LittleEndian.PutUint32(t[516:], 1)
		t[520], t[525] = 0xc, 1
	case identifyActive:
		t[0] = 1
	case identifyNamespace:
		binary.LittleEndian.PutUint64(t, uint64(len(f.data)>>f.shift))
		t[128+2] = byte(f.shift)
	}
	if f.edit != nil {
		f.edit(c.dword[0], c.namespace, t)
	}
}

func (f *fake) ioCommand(c *command) status {
	op := c.op & 0xff
	f.count[op]++
	if f.judge != nil {
		if st := f.judge(c); st != 0 {
			return st
		}
	}
	first := (uint64(c.dword[0]) | uint64(c.dword[1])<<32) << f.shift
	n := (uint64(c.dword[2]&0xffff) + 1) << f.shift
	switch op {
	case cmdRead, cmdWrite:
		if n > 4096<<f.mdts {
			return 2 | doNotRetry
		}
		f.transfer(c, f.data[first:first+n], op == cmdWrite)
	case cmdWriteZeroes:
		clear(f.data[first : first+n])
	case cmdDataset:
		ranges := make([]byte, 4096) // Phison's controllers read as much as there can be
		f.transfer(c, ranges, true)
		list := dma.View[uint64](ranges)
		at, n := list[1]<<f.shift, list[0]>>32<<f.shift
		for i := range f.data[at : at+n] {
			f.data[at+uint64(i)] = 0xdd
		}
	case cmdFlush:
	default:
		return 1 | doNotRetry
	}
	return 0
}

// transfer follows the PRP entries.
func (f *fake) transfer(c *command, data []byte, write bool) {
	move := func(addr uint64) {
		n := min(len(data), int(4096-addr%4096))
		mem := f.m.Mem.At(addr, n)
		if write {
			copy(data, mem)
		} else {
			copy(mem, data)
		}
		data = data[n:]
	}
	require.Zero(f.t, c.prp[0]&3)
	move(c.prp[0])
	if len(data) > 4096 {
		require.Zero(f.t, c.prp[1]&7)
		for at := c.prp[1]; len(data) > 0; at += 8 {
			entry := binary.LittleEndian.Uint64(f.m.Mem.At(at, 8))
			require.Zero(f.t, entry%4096)
			move(entry)
		}
	} else if len(data) > 0 {
		require.Zero(f.t, c.prp[1]%4096)
		move(c.prp[1])
	}
}
