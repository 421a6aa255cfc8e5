package nvmetcp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/nvmetcp/memtarget"
	"ringo/testkit/memnet"
	"ringo/testkit/targettest"
	"ringo/testkit/tier"
)

const (
	subsystem  = "nqn.2026-01.org.example:disks"
	arrayBytes = 4 << 20
)

// array is a subsystem with one empty namespace behind two ports, and its controls. The same cases
// run on Linux's target and on the fake, which keeps the fake true to it.
type array struct {
	config   Config
	setState func(port int, state byte)
	setPort  func(port int, up bool)
	resize   func(bytes int)
	restart  func()
	fake     *memtarget.Target // nil for Linux
	tolerant bool              // the fake misleads the host, which may then break its rules
}

// newFake serves a target with small limits, which options may change.
func newFake(t testing.TB, options ...func(*memtarget.Target)) *array {
	target := &memtarget.Target{Name: subsystem, Size: arrayBytes, NGUID: [16]byte{1}, MDTS: 4, Capsule: 4096}
	for _, f := range options {
		f(target)
	}
	var network memnet.Network
	portals := []string{"192.0.2.1:4420", "192.0.2.2:4420"}
	for _, p := range portals {
		target.Serve(network.Listen(p))
	}
	a := &array{
		config:   Config{Dial: network.Dial, Subsystem: subsystem, Portals: portals, Namespace: 1, Log: t.Logf},
		setState: target.SetState, setPort: target.SetPort, resize: target.Resize, restart: target.Restart, fake: target,
	}
	t.Cleanup(func() {
		target.Close()
		if !a.tolerant {
			require.Empty(t, target.Violations())
		}
	})
	return a
}

func simulate(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, f) })
}

func TestFake(t *testing.T) {
	for _, c := range arrayCases {
		simulate(t, c.name, func(t *testing.T) { c.run(t, newFake(t)) })
		simulate(t, c.name+" like Linux", func(t *testing.T) {
			c.run(t, newFake(t, func(f *memtarget.Target) { f.MDTS, f.Capsule, f.HolderCannotPreempt = 0, 16<<10, true }))
		})
	}
}

func TestNVMet(t *testing.T) {
	tier.Long(t)
	if testing.Short() {
		t.Skip("-short leaves out emulated machines")
	}
	vm, err := targettest.StartVM("../../build", t.TempDir(), "vmlinuz-nvmet", "nvmet", 4420)
	if errors.Is(err, targettest.ErrNoVM) {
		tier.Missing(t, err)
	}
	require.NoError(t, err)
	defer vm.Close()
	for _, c := range arrayCases {
		t.Run(c.name, func(t *testing.T) { c.run(t, linuxArray(t, vm)) })
	}
	t.Run("discovery", func(t *testing.T) { requireDiscovered(t, linuxArray(t, vm)) })
	if t.Failed() {
		t.Log(vm.Console())
	}
}

func linuxArray(t *testing.T, vm *targettest.VM) *array {
	run := func(format string, args ...any) { require.NoError(t, vm.Run(fmt.Sprintf(format, args...))) }
	run("create %s %d", subsystem, arrayBytes)
	limits := defaultTimeouts // for an emulator on a busy machine; a missed event outlasts await
	limits.connect = 20 * time.Second
	limits.silence = 5 * time.Second
	limits.kato = 6 * time.Second
	limits.poll = time.Hour
	limits.stagger, limits.teardown = limits.connect, 3*time.Second
	return &array{
		config: Config{Dial: new(net.Dialer).DialContext, Subsystem: subsystem, Portals: vm.Portals, Namespace: 1, Log: t.Logf, timeouts: limits},
		setState: func(port int, state byte) {
			run("state %d %s", port, [...]string{1: "optimized", "non-optimized", "inaccessible"}[state])
		},
		setPort: func(port int, up bool) { run("%s %d", map[bool]string{true: "up", false: "down"}[up], port) },
		resize:  func(bytes int) { run("resize %d", bytes) },
		restart: func() { run("forget") },
	}
}

// node returns the configuration of a host, whose connections go by wires.
func (a *array) node(t testing.TB, n int) (Config, *wires) {
	c, w := a.config, &wires{dial: a.config.Dial}
	c.Host, c.Dial = fmt.Sprintf("nqn.2026-01.org.example:node%d", n), w.Dial
	t.Cleanup(w.release)
	return c, w
}

func (a *array) disk(t testing.TB, n int) (*Disk, *wires) {
	c, w := a.node(t, n)
	d, err := Open(context.Background(), c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, d.Close()) })
	a.awaitPaths(t, &d.multipath, "active", "active")
	return d, w
}

// registry opens a host's registry, and registers a key unless that is 0.
func (a *array) registry(t testing.TB, n int, key uint64) (*Registry, *wires) {
	c, w := a.node(t, n)
	g, err := OpenRegistry(context.Background(), c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	a.awaitPaths(t, &g.multipath, "active", "active")
	if key != 0 {
		require.NoError(t, g.Register(t.Context(), key))
	}
	return g, w
}

// await waits for a condition. On the fake that must come before the next poll.
func (a *array) await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	limit := 2 * time.Minute
	if a.fake != nil {
		limit = defaultTimeouts.poll / 2
	}
	for end := time.Now().Add(limit); !holds(); time.Sleep(10 * time.Millisecond) {
		require.True(t, time.Now().Before(end), what)
	}
}

func (a *array) awaitPaths(t testing.TB, m *multipath, states ...string) {
	t.Helper()
	a.await(t, fmt.Sprint("paths ", states), func() bool {
		for i, p := range m.Paths() {
			if p.State != states[i] {
				return false
			}
		}
		return true
	})
}

func filled(b byte) []byte { return bytes.Repeat([]byte{b}, 4096) }

// result is the outcome of a request.
type result chan error

func (c result) Complete(r *block.Request, _ bool) { c <- r.Err }

// begin submits a write of the first 4 KiB.
func begin(d block.Disk, b byte) result {
	done := make(result, 1)
	d.Submit(0, []*block.Request{{Op: block.Write, Length: 4096, Pieces: [][]byte{filled(b)}, Done: done}})
	return done
}

func write(d block.Disk, b byte) error { return <-begin(d, b) }

func requireContent(t testing.TB, d block.Disk, b byte) {
	t.Helper()
	got := make([]byte, 4096)
	require.NoError(t, block.ReadAt(d, got, 0))
	require.True(t, bytes.Equal(filled(b), got), "found %d, want %d", got[0], b)
}

func requireFences(t testing.TB, d interface {
	Fences(context.Context) (block.Fences, error)
}, owner uint64, keys ...uint64) {
	t.Helper()
	f, err := d.Fences(t.Context())
	require.NoError(t, err)
	require.Equal(t, block.Fences{Owner: owner, Keys: keys}, f)
}
