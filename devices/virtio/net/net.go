package net

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"ringo/devices/backlog"
	"ringo/devices/virtio"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/snapshot"
)

// MaxPairs bounds a device's queue pairs.
const MaxPairs = 16

const (
	queueSize   = 256
	controlSize = 64
	chainMax    = queueSize // buffers of a frame: a driver may use the whole queue for one
)

// Config describes a guest's network device.
type Config struct {
	Name  string
	Link  ether.Link // stays the caller's, who closes it after the device
	MAC   ether.MAC
	Pairs int // of queues, 1 to MaxPairs: one for each vCPU is best
	// Coalesce batches the frames of a busy driver. The device then needs a queue pair for each vCPU, and Halted must
	// be called when a vCPU halts.
	Coalesce bool
}

// model is the network device.
type model struct {
	device *virtio.Device
	link   ether.Link
	mtu    int
	batch  int       // frames that are sent together
	own    ether.MAC // as configured
	pairs  []pair

	offloads atomic.Uint64 // features of the driver as a receiver
	active   atomic.Int32  // pairs that receive
	announce atomic.Bool   // the driver is to announce itself
	steering [256]atomic.Uint32

	moved  bool // restored, and not resumed yet
	wasUp  bool // the link at the last Pause
	paused bool // since Pause; not before the first Resume

	filter atomic.Pointer[filter] // never changed, only replaced
}

// pair is a queue to receive and one to send, with what each needs.
type pair struct {
	receive receiver
	send    sender
}

var schema = snapshot.Schema{Name: "virtio-net", Version: 1}

// New makes a network device. It takes frames from the link while the VM runs.
func New(h virtio.Host, c Config) (*virtio.Device, error) {
	if c.Pairs < 1 || c.Pairs > MaxPairs || c.MAC.IsGroup() || c.MAC == (ether.MAC{}) {
		return nil, fmt.Errorf("%w: network device %s: %d pairs of queues and address %s asked; it takes 1 to %d, and the address of one NIC",
			virtio.ErrConfig, c.Name, c.Pairs, c.MAC, MaxPairs)
	}
	takes := c.Link.Features()
	f := features(h.Features.Net, takes)
	m := &model{link: c.Link, mtu: takes.MTU, batch: sendBatch, own: c.MAC, pairs: make([]pair, c.Pairs)}
	if h.Memory.Dynamic() {
		m.batch = dynamicBatch
	}
	sizes := make([]uint16, 2*c.Pairs+1)
	for i := range sizes {
		sizes[i] = queueSize
	}
	sizes[2*c.Pairs] = controlSize
	m.Reset()
	var err error
	m.device, err = virtio.New(c.Name, h, virtio.Type{
		ID: 1, Class: 0x02_00_00, Features: f, Queues: sizes, Chain: chainMax, Head: headerSize, Config: configSize, Schema: schema,
	}, m)
	if err != nil {
		return nil, err
	}
	for i := range m.pairs {
		m.pairs[i].send.coalesce = c.Coalesce
		if !c.Coalesce {
			m.device.Queue(2*i + 1).AllowPolling()
		}
		m.pairs[i].receive.device = m.device
		m.pairs[i].receive.backlog.Budget = h.Budget
	}
	return m.device, nil
}

// Halted sends the frames that a vCPU has queued on a device with Config.Coalesce.
func Halted(d *virtio.Device, vcpu int) { d.Queue(2*(vcpu%MaxPairs) + 1).Halted() }

// The configuration (section 5.1.4 "Device configuration layout").
const (
	configMAC    = 0
	configStatus = 6
	configPairs  = 8
	configMTU    = 10
	configSize   = 12

	statusLinkUp   = 1
	statusAnnounce = 2
)

// ReadConfig reads the address, the link state and the limits.
func (m *model) ReadConfig(p []byte) {
	copy(p[configMAC:], m.filter.Load().own[:])
	if m.link.Up() {
		p[configStatus] |= statusLinkUp
	}
	if m.announce.Load() {
		p[configStatus] |= statusAnnounce
	}
	binary.LittleEndian.PutUint16(p[configPairs:], uint16(len(m.pairs)))
	binary.LittleEndian.PutUint16(p[configMTU:], uint16(m.mtu))
}

// WriteConfig has nothing to write.
func (m *model) WriteConfig(uint64, []byte) {}

// Ready takes over what the driver can.
func (m *model) Ready() { m.offloads.Store(m.device.Features() & guestOffloads) }

// Reset forgets the driver's wishes, and frames that wait for it.
func (m *model) Reset() {
	m.offloads.Store(0)
	m.active.Store(1)
	m.announce.Store(false)
	m.filter.Store(&filter{own: m.own, promiscuous: true})
	m.forget()
}

// forget drops the frames that wait for the driver.
func (m *model) forget() {
	for i := range m.pairs {
		m.pairs[i].receive.forget()
	}
}

// Resume takes frames from the link, and Pause ends that. A guest that has moved
// tells its new neighbours where it is.
func (m *model) Resume() {
	if m.moved {
		m.moved = false
		m.announce.Store(true)
		m.device.ConfigChanged()
	}
	m.link.OnChange(m.device.ConfigChanged)
	if m.paused && m.wasUp != m.link.Up() {
		m.device.ConfigChanged()
	}
	m.paused = false
	m.link.Connect((*port)(m))
}

// Pause leaves the link.
func (m *model) Pause() {
	if !m.paused {
		m.paused, m.wasUp = true, m.link.Up()
	}
	m.link.Connect(nil)
	m.link.OnChange(nil)
}

// Close frees the backlogs' memory.
func (m *model) Close() { m.forget() }

// control is the number of the control queue, which depends on what the driver
// knows.
func (m *model) control() int {
	if m.device.Features()&featureMultiqueue == 0 {
		return 2
	}
	return 2 * len(m.pairs)
}

// Serve serves a queue by its number.
func (m *model) Serve(q *virtio.Queue) {
	switch p := q.Index / 2; {
	case q.Index == m.control():
		m.serveControl(q)
	case p >= len(m.pairs):
	case q.Index%2 == 0:
		q.Gather()
		m.pairs[p].receive.drain(q)
		q.Show()
	default:
		m.pairs[p].send.serve(m, q, p)
	}
}

// HostMemory is the heap that a device with that many pairs of queues needs; see
// virtio.HostMemory.
func HostMemory(pairs int) uint64 {
	// A frame has a piece for each buffer and each page; packet.pieces lists them again.
	pins := memory.PinsSize(chainMax + frameMax>>12 + 1)
	queues := slices.Repeat([]virtio.Load{
		{Chains: queueSize, Buffers: chainMax},
		{Chains: sendBatch, Buffers: chainMax, Request: 384, Slices: pins * 3 / 2},
	}, pairs)
	return virtio.HostMemory(append(queues, virtio.Load{Chains: 1, Buffers: chainMax})...) + uint64(pairs)*backlog.SmallSize
}
