package node_test

import (
	"bytes"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node"
	"ringo/node/live"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
	"ringo/testkit/zeroed"
)

// troubledDisk delays or fails flushes, and may delay reads.
type troubledDisk struct {
	block.Disk
	delay, readDelay atomic.Int64
	fail             atomic.Bool
	waiting          atomic.Int32
}

func (d *troubledDisk) Submit(q int, batch []*block.Request) {
	for _, r := range batch {
		delay, fail := time.Duration(0), false
		switch r.Op {
		case block.Flush:
			delay, fail = time.Duration(d.delay.Load()), d.fail.Load()
		case block.Read:
			delay = time.Duration(d.readDelay.Load())
		}
		if delay == 0 && !fail {
			d.Disk.Submit(q, []*block.Request{r})
			continue
		}
		d.waiting.Add(1)
		go func() {
			defer d.waiting.Add(-1)
			time.Sleep(delay)
			if fail {
				r.Finish(errors.New("medium error"), false)
			} else {
				d.Disk.Submit(q, []*block.Request{r})
			}
		}()
	}
}

func (d *troubledDisk) heal() {
	d.delay.Store(0)
	d.readDelay.Store(0)
	d.fail.Store(false)
}

// liveRig is a node that can restart live. Its pool main has the volumes a, b and c.
type liveRig struct {
	*node.Node
	t          *testing.T
	machine    *nodetest.Machine
	warm       *nodetest.Warm
	config     string
	medium     *medium.Medium
	state, raw *troubledDisk // sdb and sdd
	free       atomic.Uint64 // what the machine reports as its free memory
}

func newLiveRig(t *testing.T, memory uint64) *liveRig {
	m := nodetest.NewMachine(t, memory)
	r := &liveRig{t: t, machine: m, warm: m.EnableWarm()}
	r.free.Store(memory)
	m.Host.FreeFrames = r.free.Load
	return r
}

func onLiveRig(t *testing.T, memory uint64, vms string, test func(*testing.T, *liveRig)) {
	boot := ram.NewBytes(mediumtest.Disk(t), false)
	synctest.Test(t, func(t *testing.T) {
		r := newLiveRig(t, memory)
		m := r.machine
		r.config = "node: {state: sdb, swap: {device: sdc}}\npools: [{name: main, device: sda}]\nnetworks: [{name: lan}]\nvms:\n" + vms
		m.Files = []bundle.File{{Name: "setclock", Data: setClock(t)}, {Name: "img", Data: bytes.Repeat([]byte{9}, 1<<20)}}
		m.AddDisk(4 * mib)
		m.AddDisk(40 * mib)
		m.AddDisk(1 * mib)
		m.Host.Disks[0].Disk = ram.NewBytes(zeroed.Bytes(t, 128*mib), false)
		r.state, r.raw = &troubledDisk{Disk: m.Host.Disks[1].Disk}, &troubledDisk{Disk: m.Host.Disks[3].Disk}
		m.Host.Disks[1].Disk, m.Host.Disks[3].Disk = r.state, r.raw
		m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sde", Disk: boot})
		m.Host.Slot, m.Host.RandomEviction = "a", strings.Contains(vms, "name: paged")
		var err error
		r.medium, err = medium.Open(boot)
		require.NoError(t, err)
		require.NoError(t, r.medium.Write(0, firstImage))

		r.Node, err = m.NewNode(t, r.config)
		require.ErrorContains(t, err, "pool create main")
		pool, _ := r.Pools.Find("main")
		require.NoError(t, pool.Create(false))
		open, err := pool.Use()
		require.NoError(t, err)
		for _, name := range []string{"a", "b", "c"} {
			require.NoError(t, open.Create(name, 4*mib))
		}
		test(t, r)
		r.raw.heal()
		r.state.heal()
		for r.raw.waiting.Load()+r.state.waiting.Load() > 0 {
			time.Sleep(time.Minute)
		}
	})
}

// onBusyRig has the VMs web and paged running, with stamps in their memory, one VM paused and one off.
func onBusyRig(t *testing.T, test func(*testing.T, *liveRig)) {
	const vms = `
  - {name: web, memory: 8M, kernel: talk, disks: [{volume: main/a}, {ram: 64K}]}
  - {name: paged, memory: 96M, memory-min: 64M, kernel: talk}
  - {name: paused, memory: 8M, kernel: talk}
  - {name: "off", memory: 8M, kernel: talk, autostart: true}
`
	onLiveRig(t, 200*mib, vms, func(t *testing.T, r *liveRig) {
		for _, name := range []string{"web", "paged", "paused"} {
			r.start(name)
			r.requireMemory(name)
		}
		require.NoError(t, r.vm("paused").Pause(t.Context()))
		test(t, r)
	})
}

func (r *liveRig) vm(name string) *vm.VM {
	v, err := r.VMs.Find(name)
	require.NoError(r.t, err)
	return v
}

func (r *liveRig) start(names ...string) {
	for _, name := range names {
		require.NoError(r.t, r.vm(name).Start())
		synctest.Wait()
	}
}

func (r *liveRig) stateOf(name string) hv.State { return r.vm(name).Machine().State() }

func (r *liveRig) put(name string, disk int, b byte) {
	require.NoError(r.t, block.WriteAt(r.vm(name).Backends().Disk(disk), bytes.Repeat([]byte{b}, 512), 512))
}

func (r *liveRig) get(name string, disk int) byte {
	p := make([]byte, 512)
	require.NoError(r.t, block.ReadAt(r.vm(name).Backends().Disk(disk), p, 512))
	return p[0]
}

// requireMemory has a guest check and renew the stamps in its memory.
func (r *liveRig) requireMemory(name string) {
	r.t.Helper()
	v := r.vm(name)
	before := nodetest.Output(v)
	v.Terminal().Type([]byte("W"))
	time.Sleep(time.Second)
	require.Equal(r.t, "w", strings.TrimPrefix(nodetest.Output(v), before), name)
}

// requireContinued checks that a guest has its memory, and has not booted in this start of the node.
func (r *liveRig) requireContinued(name string) {
	r.t.Helper()
	r.requireMemory(name)
	require.NotContains(r.t, nodetest.Output(r.vm(name)), "ready")
}

// requireBooted checks that a guest has booted in this start of the node.
func (r *liveRig) requireBooted(name string) {
	r.t.Helper()
	r.Autostart()
	synctest.Wait()
	require.Contains(r.t, nodetest.Output(r.vm(name)), "ready")
}

func (r *liveRig) obstacles(shutDown ...string) (kinds []string) {
	all, err := r.LiveObstacles(shutDown...)
	require.NoError(r.t, err)
	for _, o := range all {
		kinds = append(kinds, o.Kind)
	}
	return kinds
}

// leave restarts the node up to the jump.
func (r *liveRig) leave(shutDown ...string) {
	r.t.Helper()
	require.ErrorContains(r.t, r.RestartLive(r.t.Context(), shutDown...), "has not restarted")
	require.NotNil(r.t, r.warm.Left)
}

// beginArrival starts the next node, and returns the result of its Load.
func (r *liveRig) beginArrival() <-chan error {
	_ = r.Close() // its disks are cut off
	r.warm = r.machine.StartWarm(r.t, r.warm.Left)
	r.Node = r.machine.NewEmptyNode(r.t)
	n, b, loaded := r.Node, nodetest.Bundle(r.t, r.config, r.machine.Files...), make(chan error, 1)
	go func() { loaded <- n.Load(b) }()
	synctest.Wait()
	return loaded
}

// arrive starts the next node.
func (r *liveRig) arrive() *live.Result {
	r.t.Helper()
	require.NoError(r.t, <-r.beginArrival())
	synctest.Wait()
	require.Zero(r.t, r.LiveStart().Waiting)
	return r.LiveStart()
}

func (r *liveRig) cycle() {
	r.t.Helper()
	r.leave()
	require.Empty(r.t, r.arrive().Lost)
	r.Autostart()
	synctest.Wait()
}

// damage changes a byte in the record of a VM that has a text.
func (r *liveRig) damage(text string) {
	for _, frame := range r.warm.Left.Frames {
		if at := bytes.Index(frame, []byte(text)); at >= 0 {
			frame[at]++
			return
		}
	}
	r.t.Fatalf("no frame has %q", text)
}

// failSlowly begins a live restart that fails after 20 s, since the flush of sdd does.
func (r *liveRig) failSlowly() (wait func()) {
	r.raw.delay.Store(int64(20 * time.Second))
	r.raw.fail.Store(true)
	done := make(chan error, 1)
	go func() { done <- r.RestartLive(r.t.Context()) }()
	synctest.Wait()
	r.raw.heal()
	return func() { require.ErrorContains(r.t, <-done, "cannot be flushed") }
}
