package nodesim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/member"
	"ringo/api/node"
	"ringo/api/node/nodetest"
	"ringo/api/server"
	"ringo/api/v1"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/core/state"
	"ringo/storage/block"
)

const mib = 1 << 20

// machine is a server that keeps its disks from boot to boot.
type machine struct {
	w        *world
	name     string
	address  netip.Addr
	config   string
	hardware *nodetest.Machine
	disks    []*disk
	api      *client.Client

	up    atomic.Pointer[boot] // nil without power
	power chan struct{}        // held while it boots or loses the power
	boots []*boot
}

// boot is what a machine runs from one start to the next.
type boot struct {
	node   *node.Node
	member *member.Member
	host   *host
	end    context.CancelFunc
}

func (w *world) newMachine(i int, config string) *machine {
	m := &machine{
		w: w, name: string(rune('a' + i)), address: netip.AddrFrom4([4]byte{10, 0, 0, byte(1 + i)}),
		hardware: nodetest.NewMachine(w.t, 64*mib), power: make(chan struct{}, 1),
	}
	m.config = fmt.Sprintf(config, m.name)
	m.hardware.AddDisk(1 * mib)
	for i := range m.hardware.Host.Disks {
		d := &disk{Disk: m.hardware.Host.Disks[i].Disk, rand: rand.New(rand.NewPCG(w.rand.Uint64(), 0))}
		m.hardware.Host.Disks[i].Disk, m.disks = d, append(m.disks, d)
	}
	c := w.admin
	c.Address, c.Node = m.address.String(), m.name
	m.api = client.New(c)
	return m
}

// start boots the machine as cmd/ringo does, unless it is up. Its disks may fail meanwhile.
func (m *machine) start() {
	m.power <- struct{}{}
	defer func() { <-m.power }()
	if m.up.Load() != nil {
		return
	}
	w := m.w
	w.logf("%s boots", m.name)
	b := &boot{host: w.net.powerOn(m.address, time.Millisecond)}
	m.hardware.Host.DialSAN = b.host.dial
	m.hardware.Host.Restart = func() { w.background(func() { m.restart(b) }) }
	b.node, _ = m.hardware.NewNode(w.t, m.config) // it logs what it lacks
	first := len(m.boots) == 0
	if first {
		require.NoError(w.t, b.node.Pools()[0].Create(true))
	}
	keys, err := w.keys.Node(m.name)
	require.NoError(w.t, err)
	b.member, _ = member.New(member.Config{
		Node: b.node, Keys: keys, CPUs: 2,
		Listen:  func() (net.Listener, error) { return b.host.listen(member.Port), nil },
		Dial:    func(ctx context.Context, address string) (net.Conn, error) { return b.host.dial(ctx, "tcp", address) },
		Packets: func() (heartbeat.Socket, error) { return nil, errors.New("no heartbeats") }, // nothing depends on them
		Place: func() state.Place {
			return state.Place{Addresses: []string{m.address.String()}, API: []string{m.address.String()}}
		},
	})
	var life context.Context
	life, b.end = context.WithCancel(context.Background())
	s := server.New(server.Config{Node: b.node, Keys: keys, Cluster: b.member, Dial: b.host.dial, Machine: v1.Machine{Backend: "fake"}})
	listener := b.host.listen(443)
	w.cleanup.Go(func() { _ = s.Serve(life, listener) })
	if !first {
		w.cleanup.Go(b.node.Autostart)
	}
	m.boots = append(m.boots, b)
	m.up.Store(b)
}

// cutPower ends the machine at this instant. What it ran is cleaned up out of everybody's sight.
func (m *machine) cutPower() {
	m.power <- struct{}{}
	defer func() { <-m.power }()
	b := m.up.Swap(nil)
	if b == nil {
		return
	}
	m.w.logf("%s loses its power", m.name)
	b.host.powerOff()
	m.hardware.CutPower()
	for _, d := range m.disks {
		d.lose()
	}
	b.end()
	m.w.cleanup.Go(func() { _ = b.node.Close() })
}

// restart is what a boot asks of its machine when it has ended in good order.
func (m *machine) restart(b *boot) {
	if m.up.Load() == b {
		m.cutPower()
		time.Sleep(2 * time.Second)
		m.start()
	}
}

// disk is a disk of a machine that can hang and fail.
type disk struct {
	block.Disk

	mu      sync.Mutex
	rand    *rand.Rand
	hung    bool
	waiting []*block.Request
	fails   func(*block.Request) float64 // the chance of an error; nil: none
}

func (d *disk) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		d.mu.Lock()
		hung, fails := d.hung, d.fails != nil && d.rand.Float64() < d.fails(r)
		if hung {
			d.waiting = append(d.waiting, r)
		}
		d.mu.Unlock()
		switch {
		case hung:
		case fails:
			r.Finish(block.ErrMedium, false)
		default:
			d.Disk.Submit(queue, []*block.Request{r})
		}
	}
}

// hang holds all requests until resume is called.
func (d *disk) hang() (resume func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hung = true
	return func() { d.Submit(0, d.takeWaiting(false)) }
}

// lose fails the requests that wait, as a power cut does.
func (d *disk) lose() {
	for _, r := range d.takeWaiting(true) {
		r.Finish(block.ErrGone, false)
	}
}

func (d *disk) takeWaiting(staysHung bool) []*block.Request {
	d.mu.Lock()
	defer d.mu.Unlock()
	waiting := d.waiting
	d.hung, d.waiting = d.hung && staysHung, nil
	return waiting
}

func (d *disk) fail(chance func(*block.Request) float64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fails = chance
}
