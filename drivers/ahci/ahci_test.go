package ahci

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/storage/block"
)

// fake is an adapter with a disk of 1 MiB at port 1. It carries out commands at once.
type fake struct {
	m  *pcitest.Machine
	f  *pcitest.Function
	mu sync.Mutex

	regs  [8192]byte
	data  []byte
	queue bool   // the disk has queued commands
	keeps bool   // only a reset of the link makes it forget commands, as in QEMU
	bad   uint64 // sector that cannot be read, 0: none
	log   byte   // first byte of the log of errors

	hangs   int // the command list does not stop before so many link resets
	serial  string
	refuses bool      // a queued command has failed: until the log is read or the link reset, all are aborted
	noLog   bool      // READ LOG EXT is aborted
	garble  int       // so many commands meet an error of the link
	cable   uint32    // PxSSTS when the port is spun up
	ready   time.Time // the disk is busy and has no signature until then
	history []byte    // commands, and comreset

	stalls  bool // the disk completes no command
	adapter *Adapter
	close   func() error // closes adapter, once

	smart *smartModel // nil: the disk has no SMART
}

const at = portBase + portBytes // port 1

// comreset stands for a link reset among the commands.
const comreset = 0

func newFake(queue, keeps bool) *fake {
	f := &fake{m: pcitest.New(), f: pcitest.NewFunction(0x8086, 0x2922, Class), data: make([]byte, 1<<20), queue: queue, keeps: keeps}
	f.f.SetBAR(5, 8192, false, f)
	f.f.AddMSI()
	f.set(regCAP, capWide|capQueueing|31<<8)
	f.set(regPorts, 3)
	f.serial, f.cable = "2143", 0x123
	f.set(at+regCMD, cmdSpinUp)
	f.set(at+regSIG, sigDisk)
	f.set(at+regTFD, 0x50)
	return f
}

func (f *fake) get(off uint32) uint32    { return binary.LittleEndian.Uint32(f.regs[off:]) }
func (f *fake) set(off uint32, v uint32) { binary.LittleEndian.PutUint32(f.regs[off:], v) }

func (f *fake) Load(off uint32, _ int) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	spun := f.get(at+regCMD)&cmdSpinUp != 0
	silent := !spun || f.cable&linkMask != linkDone || time.Now().Before(f.ready)
	switch {
	case off == at+regSSTS && spun:
		return uint64(f.cable)
	case off == at+regPxIS:
		return uint64(f.get(off) | f.linkInterrupts())
	case off == at+regSIG && silent:
		return 0xffffffff
	case off == at+regTFD && (silent || f.get(at+regSERR)&(1<<26) != 0): // DIAG.X holds the disk's first FIS back
		return 0x80
	}
	return uint64(f.get(off))
}

func (f *fake) Store(off uint32, _ int, v64 uint64) {
	f.mu.Lock()
	v := uint32(v64)
	switch off {
	case regIS, at + regPxIS, at + regSERR:
		f.set(off, f.get(off)&^v)
	case at + regSACT:
		f.set(off, f.get(off)|v)
	case at + regCI:
		f.set(off, f.get(off)|v)
		f.work()
	case at + regCMD:
		f.set(off, v&^(cmdReceives|cmdRuns)|v&cmdStart<<15|v&cmdReceive<<10)
		if f.hangs > 0 {
			f.set(off, f.get(off)|cmdRuns)
		}
		if v&cmdStart == 0 && !f.keeps {
			f.forget()
		}
	case at + regIE:
		f.set(off, v)
		f.linkEvent(0)
	case at + regSCTL:
		if f.get(off)&linkMask == linkReset && v&linkMask == 0 && f.cable&linkMask == linkDone {
			f.linkEvent(1<<26 | 1<<16) // the disk answers COMRESET with COMINIT
		}
		f.set(off, v)
		if v&linkMask == linkReset {
			f.forget()
			f.refuses = false
			f.history = append(f.history, comreset)
			if f.hangs = max(f.hangs-1, 0); f.hangs == 0 && f.get(at+regCMD)&cmdStart == 0 {
				f.set(at+regCMD, f.get(at+regCMD)&^cmdRuns)
			}
		}
	default:
		f.set(off, v)
	}
	raised := f.get(regIS) != 0 && f.get(regGHC)&ghcIRQ != 0
	f.mu.Unlock()
	if raised {
		f.f.Interrupt(0)
	}
}

// linkInterrupts returns PxIS.PCS and PxIS.PRCS, which only show DIAG.X and DIAG.N of PxSERR.
func (f *fake) linkInterrupts() uint32 {
	bits := f.get(at + regSERR)
	return bits>>26&1<<6 | bits>>16&1<<22
}

// linkEvent sets bits of PxSERR.
func (f *fake) linkEvent(bits uint32) {
	f.set(at+regSERR, f.get(at+regSERR)|bits)
	if f.linkInterrupts()&f.get(at+regIE) != 0 {
		f.set(regIS, 1<<1)
	}
}

func (f *fake) forget() {
	f.set(at+regCI, 0)
	f.set(at+regSACT, 0)
}

// work carries out commands until one fails, with which the port stops.
func (f *fake) work() {
	for left := f.get(at + regCI); left != 0 && f.cable&linkMask == linkDone && !f.stalls; left &= left - 1 {
		slot := bits.TrailingZeros32(left)
		queued := f.get(at+regSACT)&(1<<slot) != 0
		if queued && f.garble > 0 {
			f.garble--
			f.raise(1 << 27) // IFS
			return
		}
		if e := f.command(uint64(slot)); e != 0 {
			f.set(at+regTFD, uint32(e)<<8|0x51)
			f.raise(1 << 30) // TFES
			f.set(at+regCMD, f.get(at+regCMD)&^(31<<cmdSlot)|uint32(slot)<<cmdSlot)
			if queued && !f.refuses {
				f.log, f.refuses = byte(slot), true
			}
			return
		}
		f.set(at+regTFD, 0x50)
		f.raise(1)
		f.set(at+regCI, f.get(at+regCI)&^(1<<slot))
		f.set(at+regSACT, f.get(at+regSACT)&^(1<<slot))
	}
}

// raise sets bits of PxIS.
func (f *fake) raise(irq uint32) {
	f.set(at+regPxIS, f.get(at+regPxIS)|irq)
	if f.get(at+regIE)&irq != 0 {
		f.set(regIS, 1<<1)
	}
}

// command returns the disk's error register.
func (f *fake) command(slot uint64) byte {
	const aborted, uncorrectable = 0x04, 0x40
	base := uint64(f.get(at+regCLB)) | uint64(f.get(at+regCLB+4))<<32
	head := f.m.Mem.At(base+32*slot, 32)
	table := binary.LittleEndian.Uint64(head[8:])
	fis := f.m.Mem.At(table, 20)
	first := uint64(fis[4]) | uint64(fis[5])<<8 | uint64(fis[6])<<16 | uint64(fis[8])<<24
	n := uint64(fis[12]) | uint64(fis[13])<<8
	f.history = append(f.history, fis[2])
	if fis[2] == ataReadLog && f.noLog || fis[2] != ataReadLog && f.refuses {
		return aborted
	}
	source, write := []byte(nil), false
	switch fis[2] {
	case ataReadQueued, ataWriteQueued:
		n = uint64(fis[3]) | uint64(fis[11])<<8
		fallthrough
	case ataReadDMA, ataWriteDMA, ataWriteDMAFUA:
		write = fis[2] != ataReadDMA && fis[2] != ataReadQueued
		if f.bad != 0 && first <= f.bad && f.bad < first+n {
			return uncorrectable
		}
		source = f.data[first*512 : (first+n)*512]
	case ataIdentify:
		source = f.identify()
	case ataSMART, ataReadLog:
		if fis[2] == ataSMART || fis[4] != logQueuedErrors {
			if source = f.answerSMART(fis); source == nil {
				return aborted
			}
			break
		}
		f.refuses = false
		source = append([]byte{f.log, 0, 0x51, 0x40}, make([]byte, 508)...)
	case ataDataset:
		source, write = make([]byte, 512), true
	}
	for i := range uint64(binary.LittleEndian.Uint16(head[2:])) {
		d := f.m.Mem.At(table+prdAt+16*i, 16)
		addr, left := binary.LittleEndian.Uint64(d), int(binary.LittleEndian.Uint32(d[12:]))+1
		for left > 0 {
			k := min(left, int(4096-addr%4096))
			mem := f.m.Mem.At(addr, k)
			if write {
				copy(source, mem)
			} else {
				copy(mem, source)
			}
			source, addr, left = source[k:], addr+uint64(k), left-k
		}
	}
	if fis[2] == ataDataset {
		f.trimmed(table)
	}
	return 0
}

func (f *fake) trimmed(table uint64) {
	for r := f.m.Mem.At(table+rangesAt, 64); len(r) > 0; r = r[8:] {
		v := binary.LittleEndian.Uint64(r)
		clear(f.data[v<<16>>16*512 : (v<<16>>16+v>>48)*512])
	}
}

func (f *fake) identify() []byte {
	id := make([]byte, 512)
	put := func(word int, v uint16) { binary.LittleEndian.PutUint16(id[2*word:], v) }
	copy(id[20:], f.serial)
	copy(id[54:], "aFekd si k                              ")
	put(75, 31)
	put(83, 1<<10)
	put(85, 1<<5)
	put(100, 2048)
	put(106, 1<<14|1<<13|3)
	put(169, 1)
	if f.smart != nil {
		put(82, 1)
		put(84, 1<<5)
		put(85, 1<<5|1)
		put(217, 1)
	}
	if f.queue {
		put(76, 1<<8)
	}
	return id
}

func TestDisk(t *testing.T) {
	for _, kind := range [][2]bool{{false, false}, {true, false}, {true, true}} {
		f := newFake(kind[0], kind[1])
		f.m.Plug(pci.Address{Device: 5}, f.f)
		a, err := Open(pci.Scan(f.m)[0])
		require.NoError(t, err)
		disks := a.Disks()
		require.Len(t, disks, 1)
		d := disks[0]
		require.Equal(t, block.Info{
			Size: 1 << 20, Sector: 512, Physical: 4096, Queues: 1, Cache: true, Discard: true, Model: "Fake disk", Serial: "1234",
		}, d.Info())
		var wg sync.WaitGroup
		for part := range 4 {
			wg.Go(func() { use(t, d, uint64(part)<<18) })
		}
		require.NoError(t, d.Reset())
		wg.Wait()
		require.NoError(t, block.Do(d, &block.Request{Op: block.Discard, Length: 1 << 20}))
		require.Equal(t, make([]byte, 1<<20), f.data)
		require.NoError(t, block.Sync(d))

		f.mu.Lock()
		f.bad = 9
		f.mu.Unlock()
		b := make([]byte, 4096)
		require.ErrorIs(t, block.ReadAt(d, b, 4096), block.ErrMedium)
		require.NoError(t, block.ReadAt(d, b, 8192))
		var all results
		var list []*block.Request
		for i := range uint64(40) {
			list = append(list, &block.Request{Op: block.Read, Offset: i * 512, Length: 512, Pieces: [][]byte{make([]byte, 512)}, Done: &all})
		}
		all.Add(len(list))
		d.Submit(0, list)
		all.Wait()
		for i, q := range list {
			require.Equal(t, i == 9, q.Err != nil, "sector %d: %v", i, q.Err)
		}
		require.NoError(t, a.Close())
		require.Zero(t, f.m.Mem.Blocks())
		f.m.Close()
	}
}

// results waits for requests.
type results struct{ sync.WaitGroup }

func (r *results) Complete(*block.Request, bool) { r.Done() }

func use(t *testing.T, d *Disk, at uint64) {
	r := rand.New(rand.NewPCG(at, 1))
	for range 20 {
		n := 512 * (1 + r.IntN(500))
		in, out := make([]byte, n), make([]byte, n)
		for i := 0; i < n; i += 9 {
			in[i] = byte(r.Uint32())
		}
		if err := block.Do(d, &block.Request{Op: block.Write, Offset: at, Length: uint64(n), Pieces: [][]byte{in[:7], in[7:]}}); err != nil {
			t.Error(err)
		}
		if err := block.ReadAt(d, out, at); err != nil || !bytes.Equal(in, out) {
			t.Errorf("%d bytes at %d came back changed: %v", n, at, err)
		}
	}
}
