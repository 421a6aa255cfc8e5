package drivervm

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/driverpack"
	"ringo/hv"
	"ringo/internal/driverproto"
	"ringo/internal/passthrough"
	"ringo/machine"
	"ringo/network/ether"
	"ringo/node/admission"
	"ringo/node/log"
)

var (
	nic = passthrough.Device{Address: "0000:01:00.0", Vendor: 0x8086, Product: 0x10fb, Class: 0x020000, Group: 1, Reset: passthrough.ResetFLR}
	hba = passthrough.Device{Address: "0000:02:00.0", Vendor: 0x1000, Product: 0x0079, Class: 0x010400, Group: 2, Reset: passthrough.ResetBus}
)

// rig is a node with PCI devices, whose driver VMs the test plays. It is its own passthrough.Host and Service.
type rig struct {
	*Manager
	t        *testing.T
	devices  []passthrough.Device
	plan     Plan
	guests   chan *fakeGuest
	closeErr error

	mu     sync.Mutex
	events []string
	claim  passthrough.Claim
}

func newRig(t *testing.T, memory uint64, devices ...passthrough.Device) *rig {
	data, err := driverpack.Write(driverpack.Description{Cmdline: "quiet", Drivers: map[string][]string{"ixgbe": {"8086:10fb"}, "megaraid_sas": {"1000:"}}},
		nil, []byte("kernel"), []byte("initramfs"), nil)
	require.NoError(t, err)
	r := &rig{t: t, devices: devices, guests: make(chan *fakeGuest, 100)}
	r.plan.Pack, err = driverpack.Parse(data)
	require.NoError(t, err)
	r.Manager = New(Config{
		HV: &hv.Host{}, PCI: r, Log: log.New(), Memory: admission.New(memory, func() uint64 { return 0 }, nil), CPUs: 8,
		Services: func(*VM) []Service { return []Service{r} },
		newGuest: func(c hv.Config) (guest, error) { return &fakeGuest{rig: r, cfg: c, dial: make(chan net.Conn, 1)}, nil },
	})
	t.Cleanup(func() {
		for _, v := range r.VMs() {
			v.shutDown()
			v.Restart(errors.New("the test has ended"))
		}
		r.Close(context.Background())
	})
	return r
}

func (r *rig) note(event string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, event)
}

// happened returns the events since the last call.
func (r *rig) happened() string {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	defer func() { r.events = nil }()
	return strings.Join(r.events, " ")
}

func (r *rig) Devices() []passthrough.Device { return slices.Clone(r.devices) }

func (r *rig) Claim(c passthrough.Claim) (passthrough.Assignment, error) {
	r.note("claim")
	r.mu.Lock()
	defer r.mu.Unlock()
	r.claim = c
	return fakeCards{rig: r}, nil
}

func (r *rig) Prepare(*Run, *machine.Backends) error {
	r.note("prepare")
	return nil
}

func (r *rig) Ended(_ *Run, reset bool) {
	r.note(map[bool]string{true: "ended-reset", false: "ended-not-reset"}[reset])
}

type fakeCards struct {
	passthrough.Assignment
	rig *rig
}

func (fakeCards) Reserved() []passthrough.Range {
	return []passthrough.Range{{Start: 0xe8000, Size: 0x1000}, {Start: 0xe8000, Size: 0x1000}}
}

func (c fakeCards) Close() error {
	c.rig.note("close-cards")
	return c.rig.closeErr
}

type fakeGuest struct {
	rig      *rig
	cfg      hv.Config
	backends *machine.Backends
	console  hv.Console
	dial     chan net.Conn
	conn     net.Conn // the init's end
}

func (g *fakeGuest) Stats() hv.Stats { return hv.Stats{GuestTicks: 30, HostTicks: 4, Memory: 1 << 20} }

func (g *fakeGuest) Console() *hv.Console { return &g.console }

func (g *fakeGuest) Start() (err error) {
	g.backends, err = g.cfg.Backends()
	g.rig.note("start")
	g.rig.guests <- g
	return err
}

func (g *fakeGuest) Close() error {
	g.rig.note("stop")
	return g.backends.Close()
}

type stream struct{ net.Conn }

func (stream) CloseWrite() error { return nil }

func (g *fakeGuest) Dial(context.Context, uint32) (hv.Stream, error) {
	select {
	case c := <-g.dial:
		return stream{c}, nil
	default:
		return nil, hv.ErrRefused
	}
}

// boot takes the next guest as far as its report of these ports.
func (r *rig) boot(ports ...driverproto.Port) *fakeGuest {
	g := <-r.guests
	host, init := net.Pipe()
	g.conn = init
	g.dial <- host
	hello := make([]byte, 1)
	if _, err := init.Read(hello); err != nil || hello[0] != driverproto.Hello {
		panic("the first command is not Hello")
	}
	g.report(ports...)
	return g
}

func (g *fakeGuest) report(ports ...driverproto.Port) {
	require.NoError(g.rig.t, driverproto.Write(g.conn, &driverproto.Status{Ready: true, Ports: ports}))
	synctest.Wait()
}

func (g *fakeGuest) beat(d time.Duration) {
	for range d / driverproto.Heartbeat {
		time.Sleep(driverproto.Heartbeat)
		require.NoError(g.rig.t, driverproto.Write(g.conn, nil))
	}
}

func port(n byte, up bool) driverproto.Port {
	return driverproto.Port{ID: string('a' + n), Driver: "ixgbe", MAC: [6]byte{2, 5: n}, MTU: 9000, Up: up}
}

// counter is an ether.Port that counts frames.
type counter int

func (c *counter) Send(batch []ether.Frame) int {
	*c += counter(len(batch))
	return len(batch)
}
func (c *counter) Features() ether.Features { return ether.Features{} }
