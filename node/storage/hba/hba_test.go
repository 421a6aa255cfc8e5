package hba

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/scsi/ringdisk"
	"ringo/node/storage/hba/hbatest"
	"ringo/storage/block"
	"ringo/storage/clusterpool/fenceprobe"
	"ringo/storage/disktest"
	"ringo/storage/disktest/fencetest"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/scsi"
	"ringo/testkit/tier"
)

var targets = []uint64{hbatest.TargetPort(0), hbatest.TargetPort(1)}

// node has a card for each of the array's two ports.
type node struct {
	*Adapters
	t      *testing.T
	cards  []*hbatest.Card
	config Config
}

func newArray(change ...func(*memtarget.Target)) *memtarget.Target {
	a := &memtarget.Target{Unit: memtarget.NewUnit(1 << 20), Groups: true}
	for _, f := range change {
		f(a)
	}
	return a
}

func unused(*ringdisk.Disk) bool { return false }

func newNode(t *testing.T, array *memtarget.Target, number int) *node {
	n := &node{Adapters: New(), t: t, config: Config{SAN: "array", Targets: targets, LUN: 1, Log: t.Logf, Aborts: new(block.AbortRecord)}}
	n.Fabric.Claim(targets, unused)
	n.addCards(array, number)
	return n
}

func (n *node) addCards(array *memtarget.Target, number int) {
	for portal := range targets {
		n.cards = append(n.cards, hbatest.NewCard(n.t, n.Fabric, 0x2100000000000000+uint64(number<<8+portal), array, portal))
	}
}

type multipath interface{ Paths() []block.Path }

func requireStates(t *testing.T, d multipath, want ...string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		synctest.Wait()
		if slices.EqualFunc(d.Paths(), want, func(p block.Path, state string) bool { return p.State == state }) {
			return
		}
		require.True(t, time.Now().Before(end), "the paths are %v, want %v", d.Paths(), want)
	}
}

func (n *node) disk(states ...string) *Disk {
	d, err := n.Open(n.t.Context(), n.config)
	require.NoError(n.t, err)
	n.t.Cleanup(func() { _ = d.Close() })
	requireStates(n.t, d, orActive(states)...)
	return d
}

func (n *node) registry(states ...string) *Registry {
	r, err := n.OpenRegistry(n.t.Context(), n.config)
	require.NoError(n.t, err)
	n.t.Cleanup(func() { _ = r.Close() })
	requireStates(n.t, r, orActive(states)...)
	return r
}

func orActive(states []string) []string {
	if states == nil {
		return []string{"active", "active"}
	}
	return states
}

func sectorOf(b byte) []byte { return bytes.Repeat([]byte{b}, 512) }

func write(d block.Disk, b byte) error { return block.WriteAt(d, sectorOf(b), 0) }

// inBackground runs f as far as that goes without time passing.
func inBackground(f func() error) chan error {
	result := make(chan error, 1)
	go func() { result <- f() }()
	synctest.Wait()
	return result
}

func firstByte(array *memtarget.Target) (b byte) {
	synctest.Wait()
	_ = array.Unit.View(func(data []byte) error {
		b = data[0]
		return nil
	})
	return b
}

func simulate(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, f) })
}

// nodesOf returns an array, and a function that gives each node the same cards whenever it is asked.
func nodesOf(t *testing.T, limit time.Duration, plain bool) (*memtarget.Target, func(int) *node) {
	array := newArray(func(a *memtarget.Target) {
		a.Unit, a.AbortLimit, a.WithoutPreemptAbort = memtarget.NewUnit(64<<10), limit, plain
	})
	nodes := map[int]*node{}
	return array, func(n int) *node {
		if nodes[n] == nil {
			nodes[n] = newNode(t, array, n)
		}
		nodes[n].config.Aborts = nil // as after a restart of the node
		return nodes[n]
	}
}

func TestFencingConformance(t *testing.T) {
	for name, plain := range map[string]bool{"with PREEMPT AND ABORT": false, "without it": true} {
		t.Run("Disk "+name, func(t *testing.T) {
			if plain {
				tier.Long(t)
			}
			fencetest.Shared(t, func(t *testing.T, limit time.Duration) fencetest.Array[block.Shared] {
				array, node := nodesOf(t, limit, plain)
				return fencetest.Array[block.Shared]{Backend: array, Open: func(n int) block.Shared { return node(n).disk() }}
			})
		})
		t.Run("Registry "+name, func(t *testing.T) {
			if plain {
				tier.Long(t)
			}
			fencetest.Registry(t, func(t *testing.T, limit time.Duration) fencetest.Array[block.Registry] {
				array, node := nodesOf(t, limit, plain)
				return fencetest.Array[block.Registry]{Backend: array, Open: func(n int) block.Registry { return node(n).registry() }}
			})
		})
	}
}

func TestFaultsUnderLoad(t *testing.T) {
	for name, fault := range map[string]func(*hbatest.Card, *memtarget.Target){
		"kill": func(c *hbatest.Card, _ *memtarget.Target) { c.Restart() },
		"link down": func(c *hbatest.Card, _ *memtarget.Target) {
			c.Unplug()
			time.Sleep(time.Second)
			c.Plug()
		},
		"another node's reset": func(_ *hbatest.Card, a *memtarget.Target) {
			a.Reset()
			time.Sleep(12 * time.Second)
		},
	} {
		simulate(t, name, func(t *testing.T) {
			array := oneOptimized(func(a *memtarget.Target) { a.Latency = 100 * time.Millisecond })
			n := newNode(t, array, 1)
			d := n.disk("active", "slower")
			require.NoError(t, d.Fence(t.Context(), 1))
			loaded, end := context.WithCancel(t.Context())
			faults := inBackground(func() error {
				for trap := make(chan *hbatest.Command, 1); ; {
					n.cards[0].TrapWrite(trap)
					select {
					case <-loaded.Done():
						return nil
					case x := <-trap:
						x.Send()
						fault(n.cards[0], array) // while the array has that write
						time.Sleep(2 * time.Second)
					}
				}
			})
			disktest.Stress(t, d, 100)
			end()
			<-faults
			require.NotZero(t, array.Resets())
			requireStates(t, d, "active", "slower")
		})
	}
}

func TestRequestsAboveTheAdaptersLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newNode(t, newArray(), 1).disk()
		want, got := make([]byte, 700<<10), make([]byte, 700<<10)
		for i := range want {
			want[i] = byte(i / 509)
		}
		require.NoError(t, block.WriteAt(d, want, 512))
		require.NoError(t, block.ReadAt(d, got, 512))
		require.True(t, bytes.Equal(want, got))
	})
}

func TestALUA(t *testing.T) {
	const optimized, nonOptimized, standby, transitioning = 0, 1, 2, 15
	synctest.Test(t, func(t *testing.T) {
		var writes [2]atomic.Int32
		array := newArray(func(a *memtarget.Target) {
			a.Override = func(portal int, cdb []byte) *memtarget.Status {
				if cdb[0] == write16 {
					writes[portal].Add(1)
				}
				return nil
			}
		})
		array.SetState(0, nonOptimized)
		array.SetState(1, optimized)
		n := newNode(t, array, 1)
		d := n.disk("slower", "active")
		require.NoError(t, d.Fence(t.Context(), 1))
		disktest.Stress(t, d, 10)
		require.Zero(t, writes[0].Load())

		n.cards[1].Unplug()
		require.NoError(t, write(d, 1))
		requireStates(t, d, "slower", "down")
		n.cards[1].Plug()
		requireStates(t, d, "slower", "active")

		array.SetState(0, transitioning)
		array.SetState(1, standby)
		done := inBackground(func() error { return write(d, 2) })
		time.Sleep(20 * time.Second)
		require.Empty(t, done)
		array.SetState(0, optimized)
		require.NoError(t, <-done)
		requireStates(t, d, "active", "standby")
	})
}

func TestAdapterThatEndsCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, oneOptimized(), 1)
		d := n.disk("active", "slower")
		n.cards[0].Failing.Store(true)
		require.NoError(t, write(d, 1))
		requireStates(t, d, "down", "slower")
		n.cards[0].Failing.Store(false)
		requireStates(t, d, "active", "slower")
	})
}

func TestNoPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, newArray(), 1)
		d := n.disk()
		for _, c := range n.cards {
			c.Unplug()
		}
		begin := time.Now()
		require.ErrorIs(t, write(d, 1), scsi.ErrNoPath)
		require.GreaterOrEqual(t, time.Since(begin), scsi.DiskTimeouts.NoPath)
		n.cards[1].Plug()
		requireStates(t, d, "down", "active")
		require.NoError(t, write(d, 1))
	})
}

func TestPathsComeAndGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, newArray(), 1)
		n.cards[1].Unplug()
		time.Sleep(time.Second)
		require.Equal(t, []uint64{n.cards[0].WWPN, n.cards[1].WWPN}, n.Fabric.Ports(), "also one without a path")
		d := n.disk("active", "down")
		require.Equal(t, block.Path{Portal: "5006016000000001", State: "down", Why: errUnseen.Error()}, d.Paths()[1])
		n.cards[1].Plug()
		requireStates(t, d, "active", "active")
		require.NoError(t, d.SetTargets(targets[1:]))
		requireStates(t, d, "active")
		require.Equal(t, "2100000000000101-5006016000000001", d.Paths()[0].Portal)

		n.config.LUN = 2
		_, err := n.Open(t.Context(), n.config)
		require.ErrorContains(t, err, "check the zoning")
		require.True(t, Transient(err))
	})
}

func TestPathToAnotherArray(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, newArray(), 1)
		n.cards[1].Kill(true)
		hbatest.NewCard(t, n.Fabric, n.cards[1].WWPN, newArray(func(a *memtarget.Target) { a.Unit.Serial = "memory-2" }), 1)
		d := n.disk("active", "down")
		time.Sleep(time.Second)
		require.Contains(t, d.Paths()[1].Why, "another disk")
	})
}

func TestClaim(t *testing.T) {
	for _, inUse := range []bool{false, true} {
		simulate(t, fmt.Sprint("in use: ", inUse), func(t *testing.T) {
			array := newArray()
			n := &node{Adapters: New(), t: t, config: Config{SAN: "array", Targets: targets, LUN: 1}}
			n.addCards(array, 1)
			local := <-n.cards[0].Found
			require.Empty(t, n.cards[1].Found, "it is the same disk")
			discard := func() error { return block.Do(local, &block.Request{Op: block.Discard, Length: 4096}) } // the target has no WRITE(10)
			require.NoError(t, discard())
			n.Fabric.Claim(targets, func(d *ringdisk.Disk) bool { return inUse && d == local })
			n.cards[0].Restart()
			time.Sleep(time.Second)
			if inUse {
				_, err := n.Open(t.Context(), n.config)
				require.ErrorIs(t, err, ErrLocal)
				require.NoError(t, discard())
				return
			}
			require.ErrorIs(t, discard(), block.ErrGone)
			require.True(t, local.Claimed())
			const inquiry = 0x12
			before := array.Unit.Commands(inquiry)
			n.cards[1].Restart()
			time.Sleep(time.Minute)
			require.Equal(t, before, array.Unit.Commands(inquiry), "a probe would consume unit attentions")
			require.NoError(t, write(n.disk(), 3))
		})
	}
}

func TestFencingProbe(t *testing.T) {
	probe := func(ctx context.Context, n *node, r *Registry) error {
		second, err := n.OpenSecond(ctx, n.config)
		if err != nil {
			return err
		}
		defer second.Close()
		return fenceprobe.Run(ctx, r, second, 1, 2, 512)
	}
	simulate(t, "an array that fences", func(t *testing.T) {
		n := newNode(t, newArray(), 1)
		r := n.registry()
		require.NoError(t, r.Register(t.Context(), 1))
		require.NoError(t, probe(t.Context(), n, r))
		requireStates(t, r, "active", "active")
		require.NoError(t, write(r, 1))
	})
	simulate(t, "one that does not", func(t *testing.T) {
		n := newNode(t, newArray(func(a *memtarget.Target) { a.IgnoresReservations = true }), 1)
		require.ErrorIs(t, probe(t.Context(), n, n.registry()), fenceprobe.ErrNotEnforced)
	})
	simulate(t, "one path", func(t *testing.T) {
		n := newNode(t, newArray(), 1)
		n.cards[0].Kill(true)
		require.ErrorContains(t, probe(t.Context(), n, n.registry("active", "down")), "needs two usable paths")
	})
}
