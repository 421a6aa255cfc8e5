package nodesim

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/frontend/server"
	"ringo/internal/release"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/medium"
	"ringo/storage/ram"
	"ringo/testkit/memnet"
)

const (
	mib     = 1 << 20
	apiPort = 443
	// latency is from one machine to another.
	latency = time.Millisecond
	// maxDrift is just below what the margin of a lease allows.
	maxDrift = 0.033
)

// machine is a server that keeps its disks from boot to boot.
type machine struct {
	w        *world
	name     string
	address  netip.Addr
	config   string
	hardware *nodetest.Machine
	drift    float64
	disks    []*disk    // of the pool, of the settings, and in some worlds of the cluster pool
	medium   block.Disk // that it boots from
	api      *client.Client

	up        atomic.Pointer[boot] // nil without power
	power     chan struct{}        // held while it boots or loses the power
	powerCuts int                  // power guards it
	boots     []*boot
	installed bool // its own pool was created
	// warmStart is how long the machine takes from the jump of a live restart to its drivers.
	warmStart atomic.Int64

	// released says that its next boot is of the released version. up is nil during such a boot.
	released bool
	level    release.Level // at its first boot; 0 is the newest
	oldBoot  atomic.Pointer[releasedBoot]
	oldLogs  []func() []string
}

// boot is what a machine runs from one start to the next.
type boot struct {
	node   *node.Node
	member *member.Member
	host   *memnet.Host
	uplink *nodetest.Patch // nil without a world.lan
	warm   *nodetest.Warm  // nil unless the world has live restarts
	files  *fileHelpers
	end    context.CancelFunc
	off    time.Time // when it lost its power
}

func (w *world) newMachine(i int, config string) *machine {
	m := &machine{
		w: w, name: string(rune('a' + i)), address: netip.AddrFrom4([4]byte{10, 0, 0, byte(1 + i)}),
		hardware: nodetest.NewMachine(w.t, cmp.Or(w.layout.memory, 64*mib)), power: make(chan struct{}, 1),
	}
	m.config = fmt.Sprintf(config, m.name)
	m.drift = pick(w, []float64{-maxDrift, 0, maxDrift})
	m.disks = []*disk{newDisk(16*mib, w.rand.Uint64()), newDisk(1*mib, w.rand.Uint64())}
	m.medium = ram.NewBytes(bytes.Clone(w.medium), false)
	m.hardware.Host.Disks = []hostdisk.Disk{
		{Name: "sda", Driver: "ram", Disk: m.disks[0]},
		{Name: "sdb", Driver: "ram", Disk: m.disks[1]},
		{Name: "sdc", Driver: "ram", Disk: m.medium},
	}
	w.logf("the clock of %s drifts by %v", m.name, m.drift)
	c := w.admin
	c.Address, c.Node = m.address.String(), m.name
	m.api = client.New(c)
	return m
}

// start boots the machine as cmd/ringo does, unless it is up. Its disks may fail meanwhile.
func (m *machine) start() {
	m.power <- struct{}{}
	defer func() { <-m.power }()
	m.boot(nil)
}

// boot starts the machine warm if the last boot has left something. The caller holds power.
func (m *machine) boot(left *nodetest.Remains) {
	if m.up.Load() != nil || m.oldBoot.Load() != nil {
		return
	}
	w := m.w
	m.api.Close() // a request might take a connection to the last boot before the client has seen its reset
	if m.released {
		w.logf("%s boots the released version", m.name)
		m.oldBoot.Store(bootReleased(m))
		return
	}
	w.logf("%s boots", m.name)
	b := &boot{host: w.net.PowerOn(m.address.String(), latency)}
	if left == nil {
		m.hardware.Host.Slot, m.hardware.Host.BootOptions = m.bootLoader()
	}
	if w.restartsLive {
		m.prepareWarm(b, left)
	}
	m.hardware.Host.DialSAN, m.hardware.Host.OpenShare = b.host.Dial, w.isos.Open
	m.hardware.Host.Restart = func() { w.background(func() { m.restart(b) }) }
	if w.lan != nil {
		b.uplink = m.connectLAN()
	}
	b.node, _ = m.hardware.NewNode(w.t, m.config) // it logs what it lacks
	first := !m.installed
	m.installed = true
	if first {
		require.NoError(w.t, b.node.Pools.List()[0].Create(true))
	}
	if first && m.level != 0 {
		require.NoError(w.t, b.node.Config.Store().SetLevel(m.level))
	}
	keys, err := w.keys.Node(m.name)
	require.NoError(w.t, err)
	b.member, _ = member.New(member.Config{
		Node: b.node, Keys: keys, CPUs: 2, Drift: m.drift,
		Listen:  func() (net.Listener, error) { return b.host.Listen(member.Port), nil },
		Dial:    func(ctx context.Context, address string) (net.Conn, error) { return b.host.Dial(ctx, "tcp", address) },
		Packets: func() (heartbeat.Socket, error) { return nil, errors.New("no heartbeats") }, // nothing depends on them
		Endpoints: func() state.Endpoints {
			return state.Endpoints{Addresses: []string{m.address.String()}, API: []string{m.address.String()}}
		},
	})
	var life context.Context
	life, b.end = context.WithCancel(context.Background())
	b.files = newFileHelpers(m, b)
	s := server.New(server.Config{
		Node: b.node, Keys: keys, Cluster: b.member, Dial: b.host.Dial, OpenTarget: w.target.opener(m, b), Machine: v1.Machine{Backend: "fake"},
		FileHelpers: b.files,
	})
	listener := b.host.Listen(apiPort)
	w.cleanup.Go(func() { _ = s.Serve(life, listener) })
	if !first {
		w.cleanup.Go(b.node.Autostart)
	}
	w.cleanup.Go(func() { b.node.Prove(b.member.Healthy) })
	changes := b.node.VMs.Watch()
	w.cleanup.Go(func() {
		defer changes.Close()
		for {
			select {
			case <-changes.C:
				w.checkInstances()
			case <-life.Done():
				return
			}
		}
	})
	m.boots = append(m.boots, b)
	m.up.Store(b)
}

// stateless reports whether a restart takes the machine's settings.
func (m *machine) stateless() bool { return !strings.Contains(m.config, "state:") }

// bootLoader chooses the image as GRUB does: one that is on trial is started once.
// It returns the slot, and the boot options that its image carries.
func (m *machine) bootLoader() (slot, options string) {
	disk, err := medium.Open(m.medium)
	require.NoError(m.w.t, err)
	slot, _ = disk.Next()
	usual, _ := disk.Default()
	require.NoError(m.w.t, disk.Keep(slices.Index(medium.Slots[:], usual)))
	options, _ = disk.Options(slices.Index(medium.Slots[:], slot)) // the first image has no place for them
	return slot, options
}

// cutPower ends the machine at this instant. What it ran is cleaned up out of everybody's sight.
func (m *machine) cutPower() {
	m.power <- struct{}{}
	defer func() { <-m.power }()
	if old := m.oldBoot.Swap(nil); old != nil {
		m.w.logf("%s loses its power", m.name)
		old.cutPower()
	}
	m.powerCuts++
	if b := m.up.Swap(nil); b != nil {
		m.w.logf("%s loses its power", m.name)
		m.halt(b)
	}
}

// halt ends a boot that is not up any more.
func (m *machine) halt(b *boot) {
	b.off = time.Now()
	b.host.PowerOff()
	if b.uplink != nil {
		b.uplink.Lossy.Store(true)
	}
	m.hardware.CutPower()
	for _, d := range m.disks {
		d.cutPower()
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
