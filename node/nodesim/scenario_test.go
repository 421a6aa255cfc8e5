package nodesim

import (
	"bytes"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/hv"
	"ringo/node/nodetest"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/medium/mediumtest"
	"ringo/testkit/tier"
)

// scenario runs a scripted test in a world with a cluster pool, and prints the history if it fails.
func scenario(t *testing.T, l layout, test func(*testing.T, *world)) {
	medium := mediumtest.Disk(t)
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := newRoom(t, 1, medium)
		defer w.end()
		w.build(l)
		w.runGuests()
		test(t, w)
	})
}

// protectedGuest starts a guest in a protected VM on a machine.
func (w *world) protectedGuest(m *machine, name string, copies int) *guest {
	g := w.poolGuest(name, copies)
	w.protect(definition(name, g.disk, guestMemory))
	if at := g.await(latency).on; at != m {
		w.must(at, http.MethodPost, "/v1/vms/"+name+"/move", v1.Move{To: m.name})
	}
	w.mustWrite(failoverTime, g)
	return g
}

// hostOf is the machine whose disk has a leg.
func (w *world) hostOf(g catalog.Leg) *machine {
	return w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return g.Domain == (&catalog.LUN{Node: m.name}).Domain() })]
}

// within fails if f takes longer than a limit.
func (w *world) within(limit time.Duration, what string, f func()) {
	began := time.Now()
	f()
	w.t.Logf("%s: %v", what, time.Since(began))
	require.LessOrEqual(w.t, time.Since(began), limit, what)
}

func TestAllLogsLost(t *testing.T) {
	for kind, luns := range map[int][]string{twoArrays: {"east/1", "west/1"}, ownDisks: {"a:sdd", "b:sdd", "c:sdd"}} {
		scenario(t, layout{kind: kind, nodes: 3}, func(t *testing.T, w *world) {
			a := w.machines[0]
			g := w.protectedGuest(a, mirroredVM, 2)
			s := newSnapshots(g)
			require.NoError(t, s.act(takeSnapshot, a, "before"))
			w.mustWrite(failoverTime, g)
			for _, m := range w.machines {
				m.cutPower()
			}
			for _, m := range w.machines {
				m.replaceSystemDisks()
			}
			w.makeCluster()
			time.Sleep(3 * time.Second)
			w.must(a, http.MethodPost, "/v1/pools/"+poolName+"/adopt", v1.Adopt{LUNs: luns})
			w.must(a, http.MethodPost, "/v1/vms/"+g.name+"/start", nil)
			w.mustWrite(failoverTime, g)
			require.NoError(t, s.act(revertSnapshot, w.machines[1], "before"))
			w.mustWrite(failoverTime, g)
			w.awaitWhole()
			(&poolAdmin{admin: &admin{world: w}}).check()
		})
	}
}

// replaceSystemDisks gives a machine that is off empty disks for its own pool, with the log, and for its
// settings.
func (m *machine) replaceSystemDisks() {
	for i := range 2 {
		m.disks[i] = newDisk(len(m.disks[i].data), 0)
		m.hardware.Host.Disks[i].Disk = m.disks[i]
	}
	m.installed = false
}

func TestLocalVMOnClusterVolume(t *testing.T) {
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		const path = "/v1/vms/local"
		a, b := w.machines[0], w.machines[1]
		g := w.poolGuest("local", 2)
		w.must(a, http.MethodPost, "/v1/vms", definition(g.name, g.disk))
		w.must(a, http.MethodPost, path+"/start", nil)
		w.mustWrite(failoverTime, g)
		require.ErrorContains(t, w.ask(a, http.MethodPost, "/v1/cluster/leave", v1.LeaveCluster{}), "its VM local has the volume shared/local")
		require.ErrorContains(t, w.ask(a, http.MethodPost, path+"/move", v1.Move{To: b.address.String()}), "only within its cluster")
		w.must(a, http.MethodPost, path+"/move", v1.Move{To: b.name})
		w.mustWrite(failoverTime, g)
		w.must(b, http.MethodPost, path+"/move", v1.Move{To: a.name})
		w.mustWrite(failoverTime, g)
		w.must(b, http.MethodPost, "/v1/vms", definition("other", g.disk))
		require.ErrorContains(t, w.ask(b, http.MethodPost, "/v1/vms/other/start", nil), "by VM local on node a")
		w.must(b, http.MethodDelete, "/v1/vms/other", nil)

		a.cutPower()
		a.start()
		w.mustWrite(failoverTime, g)
		for _, m := range w.machines {
			m.cutPower()
		}
		a.start()
		time.Sleep(40 * time.Second) // without quorum
		b.start()
		w.machines[2].start()
		w.mustWrite(recoveryTime, g)

		w.must(a, http.MethodPost, path+"/stop", nil)
		require.ErrorContains(t, w.ask(a, http.MethodPost, "/v1/cluster/leave", v1.LeaveCluster{}), "its VM local has the volume shared/local")
		w.must(a, http.MethodPost, path+"/protect", v1.Protect{})
		w.must(a, http.MethodPost, path+"/start", nil)
		w.mustWrite(failoverTime, g)
		w.must(a, http.MethodPost, path+"/stop", nil)
		w.must(b, http.MethodPost, path+"/unprotect", nil)
		w.must(b, http.MethodPost, path+"/start", nil)
		w.mustWrite(failoverTime, g)
		w.must(a, http.MethodPost, "/v1/cluster/leave", v1.LeaveCluster{})
		w.mustWrite(failoverTime, g)
	})
}

func TestKernelAndISOOnAllNodes(t *testing.T) {
	scenario(t, layout{kind: ownDisks, nodes: 3}, func(t *testing.T, w *world) {
		a := w.machines[0]
		kernel, iso := nodetest.Kernel(t, "talk"), bytes.Repeat([]byte("ISO "), 16<<10)
		kernel = append(kernel, make([]byte, blockSize-len(kernel)%blockSize)...)
		for name, data := range map[string][]byte{"kernel": kernel, "iso": iso} {
			require.NoError(t, a.pool().Import(name, uint64(len(data)), bytes.NewReader(data)))
		}
		var guests []*guest
		for _, m := range w.machines {
			d := definition("on-"+m.name, v1.DefinedDisk{Volume: "shared/iso", ReadOnly: true})
			d.Kernel, d.CDROMs = "volume:shared/kernel", []v1.DefinedCDROM{{Volume: "shared/iso"}}
			w.protect(d)
			guests = append(guests, &guest{w: w, name: d.Name})
		}
		read := func() (on map[*machine]bool) {
			on = map[*machine]bool{}
			for _, g := range guests {
				i, got := g.await(latency), make([]byte, len(iso))
				require.NoError(t, block.ReadAt(i.vm.Backends().Disk(0), got, 0))
				require.Equal(t, iso, got)
				on[i.on] = true
			}
			return on
		}
		require.Len(t, read(), 3)
		require.ErrorContains(t, w.ask(a, http.MethodDelete, "/v1/volumes/shared/iso", nil), "in use by the VM on-a, on-b, on-c")
		from := guests[0].await(latency).on
		w.must(from, http.MethodPost, "/v1/vms/on-a/move", v1.Move{To: w.another(from).name})
		require.Len(t, read(), 2)
		lost := w.hostOf(a.volume("iso").Legs[0])
		lost.cutPower()
		w.within(10*time.Second, "all read again after the loss of a copy", func() { read() })
	})
}

// TestFullPool: only the writes that need space fail, which the device repeats, until there is some.
func TestFullPool(t *testing.T) {
	scenario(t, layout{kind: twoArrays, nodes: 3, lunSize: 40 * mib}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		require.NoError(t, a.pool().Import("ballast", 12*mib, bytes.NewReader(bytes.Repeat([]byte{1}, 12*mib))))
		bystander := w.protectedGuest(b, mirroredVM, 2)
		require.NoError(t, a.pool().Create("greedy", 64*mib))
		disk := onPool("greedy")
		disk.OnError = "hold"
		w.protect(definition("greedy", disk))
		i, data := (&guest{w: w, name: "greedy"}).await(latency), bytes.Repeat([]byte{2}, 64<<10)
		at, err := uint64(0), error(nil)
		for ; err == nil; at += uint64(len(data)) {
			err = block.WriteAt(i.vm.Backends().Disk(0), data, at)
		}
		require.ErrorIs(t, err, block.ErrNoSpace)
		require.Greater(t, at, uint64(16*mib), "the bystander's reserve has come back")
		require.NoError(t, block.WriteAt(i.vm.Backends().Disk(0), data, 0))
		require.NoError(t, block.Sync(i.vm.Backends().Disk(0)))
		require.Contains(t, i.boot.node.Pools.ClusterProblems()[0].Text, "the pool shared is")

		i.on.cutPower() // it starts elsewhere without a free slab
		i = (&guest{w: w, name: "greedy"}).await(latency)
		require.ErrorIs(t, block.WriteAt(i.vm.Backends().Disk(0), make([]byte, 2*mib), 40*mib), block.ErrNoSpace)
		w.must(i.on, http.MethodDelete, "/v1/volumes/shared/ballast", nil)
		require.NoError(t, block.WriteAt(i.vm.Backends().Disk(0), data, at))
		require.Equal(t, hv.StateRunning, i.vm.Status().State)
		w.mustWrite(failoverTime, bystander)
	})
}

func TestLastCurrentCopyLost(t *testing.T) {
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		a := w.machines[0]
		g := w.protectedGuest(a, mirroredVM, 2)
		var then content
		var back func()
		g.rest(func(c *content) { then, back = *c, w.turnOff(0) })
		w.mustWrite(lossTime, g)
		defer w.turnOff(1)()
		back()
		time.Sleep(5 * time.Second)
		writes := g.writes()
		time.Sleep(time.Minute)
		require.Equal(t, writes, g.writes(), "the stale copy is not used")
		require.Contains(t, g.await(latency).vm.Backends().Waiting(), "waits for its disk shared/mirrored: no route to west/1")
		w.within(5*time.Second, "stop", func() { w.must(w.machines[1], http.MethodPost, "/v1/vms/mirrored/stop", nil) })

		require.NoError(t, a.pool().Salvage(mirroredVM, "salvaged", nil))
		g.rest(func(c *content) {
			*c = then
			for n := writes - 2; n < writes; n++ { // the write or discard that was under way may be there
				c[n%slots], c[opposite(n)] = nil, nil
			}
		})
		w.must(a, http.MethodPut, "/v1/vms/mirrored", definition(mirroredVM, onPool("salvaged"), guestMemory))
		w.must(a, http.MethodPost, "/v1/vms/mirrored/start", nil)
		w.mustWrite(failoverTime, g)
	})
}

// TestEndsWithoutStorageOrQuorum: nothing that turns a VM or a node off waits for what is gone.
func TestEndsWithoutStorageOrQuorum(t *testing.T) {
	losses := map[string]func(*world){
		"storage": func(w *world) {
			w.turnOff(0)
			w.turnOff(1)
		},
		"quorum": func(w *world) {
			w.machines[1].cutPower()
			w.machines[2].cutPower()
		},
		"both": func(w *world) {
			w.turnOff(0)
			w.turnOff(1)
			w.machines[1].cutPower()
			w.machines[2].cutPower()
		},
	}
	ends := map[string]func(*world, *boot){
		"stop":  func(w *world, _ *boot) { w.must(w.machines[0], http.MethodPost, "/v1/vms/local/stop", nil) },
		"close": func(_ *world, b *boot) { b.member.Close() },
		"poweroff": func(w *world, _ *boot) {
			a := w.machines[0]
			_ = w.ask(a, http.MethodPost, "/v1/node/poweroff", nil) // the answer may not come
			for end := time.Now().Add(15 * time.Minute); a.hardware.PowerOffs.Load() == 0 && time.Now().Before(end); {
				time.Sleep(time.Second / 10)
			}
		},
	}
	for lost, lose := range losses {
		for name, end := range ends {
			for _, after := range []time.Duration{time.Second, 20 * time.Second}[:tier.Pick(1, 2, 2)] {
				t.Run(lost+"/"+name, func(t *testing.T) {
					scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
						a := w.machines[0]
						w.protectedGuest(a, mirroredVM, 2)
						g := w.poolGuest("local", 2)
						w.must(a, http.MethodPost, "/v1/vms", definition(g.name, g.disk))
						w.must(a, http.MethodPost, "/v1/vms/local/start", nil)
						w.mustWrite(failoverTime, g)
						lose(w)
						time.Sleep(after)
						w.within(90*time.Second, name, func() { end(w, a.up.Load()) })
					})
				})
			}
		}
	}
}

// TestWriteCacheOfAnotherNode: a flush must not succeed for a write that the restart of its disk's node has lost.
func TestWriteCacheOfAnotherNode(t *testing.T) {
	scenario(t, layout{kind: ownDisks, nodes: 3}, func(t *testing.T, w *world) {
		a := w.machines[0]
		require.NoError(t, a.pool().CreateWith(plainVM, 8*mib, 1))
		host := w.hostOf(a.volume(plainVM).Legs[0])
		g := &guest{w: w, name: plainVM}
		w.protect(definition(plainVM, onPool(plainVM)))
		require.Same(t, host, g.await(latency).on, "it is placed near its copy")
		w.must(host, http.MethodPost, "/v1/vms/plain/move", v1.Move{To: w.another(host).name})
		disk, got := g.await(latency).vm.Backends().Disk(0), make([]byte, blockSize)
		for n := range uint64(10) {
			require.NoError(t, block.WriteAt(disk, g.encode(n), 0))
			host.cutPower()
			host.start()
			require.NoError(t, block.Sync(disk))
			require.NoError(t, block.ReadAt(disk, got, 0))
			require.Equal(t, g.encode(n), got)
			time.Sleep(5 * time.Second)
		}
	})
}

func TestHostDiskOfClusterPool(t *testing.T) {
	scenario(t, layout{kind: ownDisks, nodes: 3}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		g := w.protectedGuest(b, mirroredVM, 3)
		w.must(a, http.MethodPost, "/v1/vms", definition("thief", v1.DefinedDisk{Device: poolDisk}))
		require.ErrorContains(t, w.ask(a, http.MethodPost, "/v1/vms/thief/start", nil), "pool shared")
		require.ErrorContains(t, w.ask(a, http.MethodPost, "/v1/disks/sdd/wipe", nil), "pool shared")
		require.ErrorContains(t, w.ask(a, http.MethodPost, "/v1/cluster/leave", v1.LeaveCluster{}), "its disk sdd is in pool shared")

		// Without quorum the node does not know that the disk is in the pool.
		for _, m := range w.machines {
			m.cutPower()
		}
		a.start()
		require.ErrorContains(t, w.ask(a, http.MethodPost, "/v1/vms/thief/start", nil), "holds a storage pool")
		require.ErrorContains(t, w.ask(a, http.MethodPost, "/v1/disks/sdd/wipe", nil), "pool")
		w.must(a, http.MethodDelete, "/v1/vms/thief", nil)
		a.cutPower()

		// On another controller the node does not know the disk again, since it has no serial number. The pool does.
		a.hardware.Host.Disks[3].Name = "sdx"
		a.hardware.Host.Disks[3].Driver = "other"
		for _, m := range w.machines {
			m.start()
		}
		w.mustWrite(recoveryTime, g)
		w.awaitWhole()

		require.NoError(t, b.pool().SetCopies(mirroredVM, 2))
		w.must(b, http.MethodPost, "/v1/vms/mirrored/stop", nil)
		time.Sleep(time.Second) // the volume is released after the answer
		w.awaitWhole()
		require.NoError(t, b.pools().RemoveLUN(t.Context(), poolName, "a:sdd"))
		time.Sleep(time.Second)
		w.must(a, http.MethodPost, "/v1/disks/sdx/wipe", nil)
		w.must(b, http.MethodPost, "/v1/vms/mirrored/start", nil)
		w.mustWrite(failoverTime, g)
		w.awaitWhole()
		a.addLUN("sdx") // it is empty
	})
}

func TestCloneOfHAVM(t *testing.T) {
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		g := w.protectedGuest(a, mirroredVM, 2)
		w.must(b, http.MethodPost, "/v1/vms/mirrored/clone", v1.Clone{Name: "live"})
		var last uint64
		g.rest(func(*content) {
			last = g.writes()
			w.must(b, http.MethodPost, "/v1/vms/mirrored/stop", nil)
		})
		w.must(b, http.MethodPost, "/v1/vms/mirrored/clone", v1.Clone{Name: "copy"})
		w.must(b, http.MethodPost, "/v1/vms/copy/protect", v1.Protect{})
		w.must(b, http.MethodPost, "/v1/vms/copy/start", nil)
		w.must(b, http.MethodPost, "/v1/vms/mirrored/start", nil)
		w.mustWrite(failoverTime, g)
		got := make([]byte, blockSize)
		require.NoError(t, block.ReadAt((&guest{w: w, name: "copy"}).await(latency).vm.Backends().Disk(0), got, slotOffset(last%slots)))
		require.Equal(t, g.encode(last), got)
	})
}
