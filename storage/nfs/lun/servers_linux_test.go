package lun

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/clusterpool/fenceprobe"
	"ringo/storage/disktest"
	"ringo/storage/disktest/fencetest"
	"ringo/storage/share"
	"ringo/testkit/targettest"
	"ringo/testkit/tier"
)

// emulatedNAS is Linux with a disk that outlasts its boots.
type emulatedNAS struct {
	t        *testing.T
	dir      string
	commands []string // of each boot
	luns     atomic.Uint32

	mu sync.Mutex
	vm *targettest.VM
}

var nfsd = []string{"nfsd", "export /srv/data * rw,insecure,no_root_squash"}

func startNAS(t *testing.T, commands ...string) *emulatedNAS {
	tier.Long(t)
	n := &emulatedNAS{t: t, dir: t.TempDir(), commands: commands}
	n.boot()
	return n
}

func (n *emulatedNAS) boot() {
	vm, err := targettest.StartNAS("../../../build", n.dir, "128M")
	if errors.Is(err, targettest.ErrNoVM) {
		n.t.Skip(err)
	}
	require.NoError(n.t, err)
	n.t.Cleanup(func() {
		vm.Close()
		if n.t.Failed() {
			n.t.Log(vm.Console())
		}
	})
	n.mu.Lock()
	n.vm = vm
	n.mu.Unlock()
	for _, command := range n.commands {
		n.run(command)
	}
}

func (n *emulatedNAS) run(command string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	assert.NoError(n.t, n.vm.Run(command))
}

func (n *emulatedNAS) dial(ctx context.Context, network, address string) (net.Conn, error) {
	n.mu.Lock()
	vm := n.vm
	n.mu.Unlock()
	return vm.Dial(ctx, network, address)
}

// realLUN is a fencetest.Backend.
type realLUN struct {
	nas
	server *emulatedNAS

	mu      sync.Mutex
	fencers []net.Conn
}

func (n *emulatedNAS) newLUN(t *testing.T) *realLUN {
	c := Config{Share: share.Config{Address: share.Address{Host: "nas", Path: "/srv/data"}, Dial: n.dial}, Number: uint16(n.luns.Add(1)), Silence: time.Minute}
	require.NoError(t, nas{t: t, config: c}.create(8<<20))
	return &realLUN{t: t, config: c, server: n}
}

func (l *realLUN) file() string { return fmt.Sprintf("/srv/data/%s/data", dirName(l.config.Number)) }
func (l *realLUN) StallWrite()  { l.server.run("stall " + l.file()) }
func (l *realLUN) FinishWrite() { l.server.run("finish " + l.file()) }

func (l *realLUN) CutAbort() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.fencers {
		_ = c.Close()
	}
}

// openNode connects a node of the suite, in which node 2 fences first.
func (l *realLUN) openNode(node int) block.Registry {
	own := l.nas
	own.config.Share.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := l.server.dial(ctx, network, address)
		l.mu.Lock()
		defer l.mu.Unlock()
		if err == nil && node == 2 {
			l.fencers = append(l.fencers, c)
		}
		return c, err
	}
	return own.open(0)
}

func TestLinuxFences(t *testing.T) {
	n := startNAS(t, nfsd...)
	l := n.newLUN(t)
	require.NoError(t, fenceprobe.Run(t.Context(), l.open(0), l.open(0), 1, 2, 0))
	fencetest.RegistryInRealTime(t, func(t *testing.T, _ time.Duration) fencetest.Array[block.Registry] {
		l := n.newLUN(t)
		return fencetest.Array[block.Registry]{Backend: l, Open: l.openNode}
	})
}

func TestLinuxLosesPower(t *testing.T) {
	n := startNAS(t, nfsd...)
	r, data := n.newLUN(t).open(1), bytes.Repeat([]byte("stable!!"), 3<<17)
	disktest.Stress(t, r, 5)
	require.NoError(t, block.WriteAt(r, data[:2<<20], 1<<20))
	require.NoError(t, block.Sync(r))
	require.NoError(t, writeStable(r, data[2<<20:], 3<<20))
	n.vm.Close()
	n.boot()
	require.Eventually(t, func() bool { return r.State() == block.RegistryState{Up: 1} }, 2*time.Minute, 100*time.Millisecond)
	require.NoError(t, r.Register(t.Context(), 2))
	require.NoError(t, r.Evict(t.Context(), 1))
	got := make([]byte, len(data))
	require.NoError(t, block.ReadAt(r, got, 1<<20))
	require.True(t, bytes.Equal(data, got))

	require.NoError(t, block.Do(r, &block.Request{Op: block.Discard, Offset: 5 << 20, Length: 3 << 20}))
	require.NoError(t, block.Sync(r))
	n.run("fill")
	require.ErrorIs(t, block.WriteAt(r, data, 5<<20), block.ErrNoSpace)
	require.Error(t, block.Sync(r), "a failed write changes the verifier")
	require.NoError(t, r.Register(t.Context(), 3), "a node can change its route")
	n.run("empty")
	require.NoError(t, block.WriteAt(r, data, 5<<20))
}

// NFS-Ganesha refuses the next request of a replaced client, and does not wait for those that are running.
func TestGaneshaIsRefused(t *testing.T) {
	n := startNAS(t, "ganesha /srv/data")
	for range 10 {
		l := n.newLUN(t)
		require.ErrorIs(t, fenceprobe.Run(t.Context(), l.open(0), l.open(0), 1, 2, 0), block.ErrLateWrite)
	}
}

func TestLinuxWithAnExportAsTheRoot(t *testing.T) {
	const rights = ",insecure,no_root_squash"
	n := startNAS(t, "nfsd", "export /srv/export * rw,fsid=0"+rights, "export /srv/export/vms * rw"+rights)
	at := func(path string) Config {
		return Config{Share: share.Config{Address: share.Address{Host: "nas", Path: path}, Dial: n.dial}, Number: 1}
	}
	require.NoError(t, nas{t: t, config: at("/srv/export/vms/pool")}.create(8<<20))
	for _, path := range []string{"/srv/export/vms/pool", "/vms/pool"} {
		units, err := List(t.Context(), at(path))
		require.NoError(t, err)
		require.Len(t, units, 1, path)
	}
}
