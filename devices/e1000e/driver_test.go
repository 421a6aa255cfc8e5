package e1000e_test

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/clock/clocktest"
	"ringo/devices/devtest"
	"ringo/devices/e1000e"
	"ringo/devices/pci"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/memory/memorytest"
	"ringo/network/ether"
	"ringo/network/nettest"
	vswitch "ringo/network/switch"
)

var (
	le, be     = binary.LittleEndian, binary.BigEndian
	own, other = ether.MAC{2, 0, 0, 0, 0, 1}, ether.MAC{2, 0, 0, 0, 0, 2}
	ipv4       = [2]netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")}
	ipv6       = [2]netip.Addr{netip.MustParseAddr("2001:db8::1"), netip.MustParseAddr("2001:db8::2")}
)

// Registers and bits, by the datasheet's names.
const (
	CTRL, STATUS, EEC, EERD, CTRLEXT, MDIC       = 0x0, 0x8, 0x10, 0x14, 0x18, 0x20
	ICR, ICS, IMS, IMC, EIAC, IAM, IVAR          = 0xC0, 0xC8, 0xD0, 0xD8, 0xDC, 0xE0, 0xE4
	RCTL, TCTL, PSRCTL, RXCSUM, RFCTL            = 0x100, 0x400, 0x2170, 0x5000, 0x5008
	RDBAL, RDLEN, RDH, RDT                       = 0x2800, 0x2808, 0x2810, 0x2818
	TDBAL, TDLEN, TDH, TDT                       = 0x3800, 0x3808, 0x3810, 0x3818
	MPC, GPRC, GPTC, GOTCL, ROC, TSCTC           = 0x4010, 0x4074, 0x4080, 0x4090, 0x40AC, 0x40F8
	MTA, RAL, RAH, VFTA                          = 0x5200, 0x5400, 0x5404, 0x5600
	RST, VME, EIAME, IAME                        = 1 << 26, 1 << 30, 1 << 24, 1 << 27
	EN, UPE, MPE, LPE, BAM, VFE, SECRC           = 2, 8, 0x10, 0x20, 1 << 15, 1 << 18, 1 << 26
	TXDW, LSC, RXO, RXT0, RxQ0, TxQ0, Other      = 1, 4, 0x40, 0x80, 1 << 20, 1 << 22, 1 << 24
	EOP, IC, TSE, RS, DEXT, VLE, IXSM, TXSM      = 1, 4, 4, 8, 0x20, 0x40, 1, 2
	DD, rxEOP, VP, UDPCS, TCPCS, IPCS, TCPE, IPE = 1, 2, 8, 0x10, 0x20, 0x40, 1 << 29, 1 << 30
)

// The guest's RAM, of which the first half is present.
const (
	rxRing, txRing, rxBuffers, txBuffers = 0x1_0000, 0x2_0000, 0x10_0000, 0x20_0000
	absent, ramSize                      = 4 << 20, 8 << 20
	ringSize                             = 16
)

// driver follows section 4.6 "Initialization Sequence". Its NIC is on a switch with one more port.
type driver struct {
	*e1000e.NIC
	t         testing.TB
	space     *memory.Space
	clock     *clocktest.Fake
	root      *pci.Root
	budget    *budget.Account
	line      devtest.Line
	messages  []uint32
	logged    []string
	onMessage func()
	failed    []string // the devices that have ended the VM
	port, far *vswitch.Port
	wire      nettest.Sink // takes no offloads

	step, next, offered, queued uint32 // places of a receive descriptor, and indexes of the rings
}

func newDriver(t testing.TB) *driver {
	arena, err := memorytest.NewArena(2 * ramSize)
	require.NoError(t, err)
	space, err := memory.NewSpace(arena, nil, []memory.Slot{{Name: "ram", Size: ramSize}}, 0)
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, space.Close())
		require.NoError(t, arena.Close())
	})
	return newDriverOn(t, space)
}

func newDriverOn(t testing.TB, space *memory.Space) *driver {
	d := &driver{t: t, space: space, clock: clocktest.NewFake(time.Time{}), budget: budget.Fixed(1 << 20), step: 1}
	require.NoError(t, d.space.Populate(0, absent))
	sw, err := vswitch.New(vswitch.Config{MTU: 9000})
	require.NoError(t, err)
	d.port, err = sw.Add(vswitch.PortConfig{Name: "guest", Tagged: []uint16{5}})
	require.NoError(t, err)
	d.far, err = sw.Add(vswitch.PortConfig{Name: "far", Tagged: []uint16{5}})
	require.NoError(t, err)
	d.wire.Takes.MTU = 9000
	d.far.Connect(&d.wire)
	d.NIC, err = e1000e.New(e1000e.Config{
		Name: "nic0", Link: d.port, MAC: own, Memory: d.space, Clock: d.clock, Budget: d.budget,
		Log:    func(format string, args ...any) { d.logged = append(d.logged, fmt.Sprintf(format, args...)) },
		Failed: func(device string, _ any, _ []byte) { d.failed = append(d.failed, device) },
	})
	require.NoError(t, err)
	d.root = pci.New(pci.Config{
		MMIO: devices.NewMMIOBus(), PIO: devices.NewPortBus(), INTx: [4]devices.Line{1: &d.line},
		MSI: func(_ uint64, data uint32) {
			d.messages = append(d.messages, data)
			if d.onMessage != nil {
				d.onMessage()
			}
		},
		Low: pci.Window{Start: 1 << 31, Size: 1 << 20}, Ports: pci.Window{Start: 0x1000, Size: 0x1000},
	})
	require.NoError(t, d.root.Add(1, d.Function()))
	require.NoError(t, d.root.Start())
	require.NoError(t, d.Resume())
	t.Cleanup(func() {
		require.NoError(t, d.Close())
		require.Zero(t, d.budget.Used())
	})
	d.configure(4, 7)
	d.start()
	return d
}

func (d *driver) start() {
	d.set(CTRL, RST)
	d.next, d.offered, d.queued = 0, 0, 0
	for _, r := range [][2]uint32{
		{RDBAL, rxRing}, {RDLEN, 16 * ringSize}, {TDBAL, txRing}, {TDLEN, 16 * ringSize}, {RCTL, EN | BAM | SECRC}, {TCTL, EN},
	} {
		d.set(uint64(r[0]), r[1])
	}
	d.clock.Advance(0)
}

func (d *driver) configure(reg uint64, p ...byte) { d.root.ECAM().Write(1<<15+reg, p) }

func (d *driver) capability(id byte) uint64 {
	p := []byte{0, 0}
	for d.root.ECAM().Read(1<<15+0x34, p[1:]); p[1] != 0; {
		at := uint64(p[1])
		d.root.ECAM().Read(1<<15+at, p)
		if p[0] == id {
			return at
		}
	}
	d.t.Fatalf("no capability %#x", id)
	return 0
}

func (d *driver) bar(i int) devices.Handler { return d.Function().BARs[i].Handler }

func (d *driver) get(reg uint64) uint32 {
	p := make([]byte, 4)
	d.bar(0).Read(reg, p)
	return le.Uint32(p)
}

func (d *driver) set(reg uint64, v uint32) { d.bar(0).Write(reg, le.AppendUint32(nil, v)) }

func (d *driver) put(at uint32, p []byte) { require.NoError(d.t, d.space.WriteAt(p, memory.GPA(at))) }

func (d *driver) bytes(at uint32, n int) []byte {
	p := make([]byte, n)
	require.NoError(d.t, d.space.ReadAt(p, memory.GPA(at)))
	return p
}

// interrupts are the messages since the last call.
func (d *driver) interrupts() (list []uint32) {
	list, d.messages = d.messages, nil
	return list
}

// buffer is the address of buffer b of the receive descriptor at i.
func buffer(i, b uint32) uint32 { return rxBuffers + i<<16 + b<<14 }

// offer gives the NIC receive descriptors.
func (d *driver) offer(n int) {
	for range n {
		var p []byte
		for b := range d.step * d.step {
			p = le.AppendUint64(p, uint64(buffer(d.offered, b)))
		}
		d.put(rxRing+16*d.offered, append(p, make([]byte, 16*int(d.step)-len(p))...))
		d.offered = (d.offered + d.step) % ringSize
	}
	d.set(RDT, d.offered)
}

// got is a received frame. Its status is as in an extended descriptor.
type got struct {
	data        []byte
	status      uint32
	tag         uint16
	descriptors int
}

// take returns the next frame, which has no data if there is none.
func (d *driver) take() (g got) {
	for g.status&rxEOP == 0 && d.next != d.offered {
		p := d.bytes(rxRing+16*d.next, 32)
		status, lengths := le.Uint32(p[8:]), [][]byte{p[12:]}
		if d.step == 2 {
			lengths = append(lengths, p[18:], p[20:], p[22:])
		} else if d.get(RFCTL) == 0 {
			status, lengths[0] = uint32(p[12])|uint32(p[13])<<24, p[8:]
		}
		if status&DD == 0 {
			require.Zero(d.t, g.descriptors, "a frame without its end")
			break
		}
		for b, n := range lengths {
			g.data = append(g.data, d.bytes(buffer(d.next, uint32(b)), int(le.Uint16(n)))...)
		}
		g.status, g.tag, g.descriptors = status, le.Uint16(p[14:]), g.descriptors+1
		d.next = (d.next + d.step) % ringSize
	}
	return g
}

// arrive sends frames from the other port.
func (d *driver) arrive(frames ...[]byte) {
	var batch []ether.Frame
	for _, f := range frames {
		batch = append(batch, nettest.Frame(f))
	}
	d.far.Send(batch)
}

// queue adds a transmit descriptor, and gives its address.
func (d *driver) queue(low uint64, middle, high uint32) uint32 {
	at := txRing + 16*d.queued
	d.put(at, le.AppendUint32(le.AppendUint32(le.AppendUint64(nil, low), middle), high))
	d.queued = (d.queued + 1) % ringSize
	return at
}

// send transmits a frame in two descriptors, whose third and fourth dwords have these bits.
func (d *driver) send(frame []byte, middle, high uint32) {
	d.put(txBuffers, frame)
	d.queue(txBuffers, middle|7, high)
	last := d.queue(txBuffers+7, middle|(EOP|RS)<<24|uint32(len(frame)-7), high)
	d.set(TDT, d.queued)
	require.EqualValues(d.t, DD, d.bytes(last+12, 1)[0])
	require.Equal(d.t, d.queued, d.get(TDH))
}

// data marks a data descriptor.
const data = DEXT<<24 | 1<<20

// context describes a TCP packet whose IP header ends at tcp.
func (d *driver) context(tcp, command, mss uint32) {
	d.queue(14|24<<8|uint64(tcp-1)<<16|uint64(tcp)<<32|uint64(tcp+16)<<40, (DEXT|command)<<24, (tcp+32)<<8|mss<<16)
}

func (d *driver) sent() (list [][]byte) {
	for _, f := range d.wire.Take() {
		list = append(list, f.Data)
	}
	return list
}

func pattern(n int) []byte {
	p := make([]byte, n)
	for i := range p {
		p[i] = byte(i + i/251 + n)
	}
	return p
}

// plain is a frame of n bytes that is not IP.
func plain(to, from ether.MAC, n int) []byte {
	return nettest.Ethernet(to, from, 0x88B5, pattern(n-14))
}

// ipFrame returns a frame with a TCP or UDP packet, and that packet's offset. Its checksum covers only the pseudo-header.
func ipFrame(to, from ether.MAC, a [2]netip.Addr, protocol byte, payload []byte) (frame []byte, transport uint32) {
	p := nettest.Segment(a[0], a[1], 1000, 0x18, payload)
	if protocol == nettest.UDP {
		p = nettest.Datagram(a[0], a[1], 1, 2, payload)
	}
	kind := uint16(0x0800)
	if a[0].Is6() {
		kind = 0x86DD
	}
	frame = nettest.Ethernet(to, from, kind, nettest.IP(a[0], a[1], 0, protocol, nil, p))
	return frame, uint32(len(frame) - len(p))
}

// finished is a frame of ipFrame with its checksum.
func finished(frame []byte, transport, offset uint32) []byte {
	frame = slices.Clone(frame)
	be.PutUint16(frame[transport+offset:], ^nettest.Sum(frame[transport:]))
	return frame
}
