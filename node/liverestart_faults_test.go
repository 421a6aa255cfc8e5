package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/boot/layout"
	"ringo/hv"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/storage/block"
	"ringo/storage/label/labeltest"
	"ringo/storage/qcow2"
	"ringo/storage/ram"
	"ringo/testkit/tier"
	"ringo/testkit/zeroed"
	"ringo/x86/asm"
)

// flushTrouble delays or fails flushes.
type flushTrouble struct {
	block.Disk
	delay atomic.Int64
	fail  atomic.Bool
}

func (d *flushTrouble) Submit(q int, batch []*block.Request) {
	for _, r := range batch {
		delay, fail := time.Duration(d.delay.Load()), d.fail.Load()
		if r.Op != block.Flush || delay == 0 && !fail {
			d.Disk.Submit(q, []*block.Request{r})
			continue
		}
		go func() {
			time.Sleep(delay)
			if fail {
				r.Finish(errors.New("medium error"), false)
			} else {
				d.Disk.Submit(q, []*block.Request{r})
			}
		}()
	}
}

// slowRig is a liveRig with any VMs, whose disks can fail.
type slowRig struct {
	*liveRig
	config     string
	state, raw *flushTrouble // sdb and sdd
}

func onSlowRig(t *testing.T, memory uint64, vms string, test func(*testing.T, *slowRig)) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, memory)
		r := &slowRig{liveRig: &liveRig{t: t, machine: m, warm: m.EnableWarm()}}
		r.config = "node: {state: sdb, swap: {device: sdc}}\npools: [{name: main, device: sda}]\nnetworks: [{name: lan}]\nvms:\n" + vms
		m.Files = []bundle.File{{Name: "setclock", Data: setClock(t)}, {Name: "img", Data: bytes.Repeat([]byte{9}, 1<<20)}}
		m.AddDisk(4 * mib)
		m.AddDisk(40 * mib)
		m.AddDisk(1 * mib)
		m.Host.Disks[0].Disk = ram.NewBytes(zeroed.Bytes(t, 128*mib), false)
		r.state, r.raw = &flushTrouble{Disk: m.Host.Disks[1].Disk}, &flushTrouble{Disk: m.Host.Disks[3].Disk}
		m.Host.Disks[1].Disk, m.Host.Disks[3].Disk = r.state, r.raw
		var err error
		r.Node, err = m.NewNode(t, r.config)
		require.ErrorContains(t, err, "pool create main")
		pool, _ := r.Pools.Find("main")
		require.NoError(t, pool.Create(false))
		open, err := pool.Use()
		require.NoError(t, err)
		for _, name := range []string{"a", "b", "c"} {
			require.NoError(t, open.Create(name, mib))
		}
		test(t, r)
		r.raw.delay.Store(0)
		r.raw.fail.Store(false)
		r.state.delay.Store(0)
	})
}

func (r *slowRig) start(names ...string) {
	for _, name := range names {
		require.NoError(r.t, r.vm(name).Start())
		synctest.Wait()
	}
}

func (r *slowRig) next() {
	r.t.Helper()
	_ = r.Close() // its disks are cut off
	r.warm.Start()
	var err error
	r.Node, err = r.machine.NewNode(r.t, r.config)
	require.NoError(r.t, err)
	r.ResumeKeptVMs()
}

func (r *slowRig) cycle() {
	r.t.Helper()
	r.leave()
	r.next()
	require.Empty(r.t, r.LiveStart().Lost)
	r.Autostart()
	synctest.Wait()
}

// failSlowly begins a live restart that fails after 20 s, since the flush of sdd does.
func (r *slowRig) failSlowly() (wait func()) {
	r.raw.delay.Store(int64(20 * time.Second))
	r.raw.fail.Store(true)
	done := make(chan error, 1)
	go func() { done <- r.RestartLive(r.t.Context()) }()
	synctest.Wait()
	r.raw.delay.Store(0)
	r.raw.fail.Store(false)
	return func() { require.ErrorContains(r.t, <-done, "cannot be flushed") }
}

func (r *slowRig) stateOf(name string) hv.State { return r.vm(name).Machine().State() }

func (r *slowRig) put(name string, disk int, b byte) {
	require.NoError(r.t, block.WriteAt(r.vm(name).Backends().Disk(disk), bytes.Repeat([]byte{b}, 512), 512))
}

func (r *slowRig) get(name string, disk int) byte {
	p := make([]byte, 512)
	require.NoError(r.t, block.ReadAt(r.vm(name).Backends().Disk(disk), p, 512))
	return p[0]
}

const rawVM = "  - {name: raw, memory: 8M, kernel: talk, disks: [{device: sdd}]}\n"

func TestAutostartGoesOnAfterAFailedLiveRestart(t *testing.T) {
	onSlowRig(t, 200*mib, rawVM+"  - {name: late, memory: 8M, kernel: talk, autostart: true, start-delay: 10s}\n", func(t *testing.T, r *slowRig) {
		r.start("raw")
		go r.Autostart()
		synctest.Wait()
		r.failSlowly()()
		time.Sleep(10 * time.Minute)
		require.Equal(t, hv.StateRunning, r.stateOf("late"))
	})
}

func TestACrashedVMRestartsAfterAFailedLiveRestart(t *testing.T) {
	for _, when := range []string{"before", "during"} {
		t.Run(when, func(t *testing.T) {
			onSlowRig(t, 200*mib, rawVM+"  - {name: c, memory: 8M, kernel: talk, on-crash: restart}\n", func(t *testing.T, r *slowRig) {
				r.start("raw", "c")
				crash := func() {
					r.vm("c").Terminal().Type([]byte("C"))
					time.Sleep(100 * time.Millisecond)
				}
				if when == "before" {
					crash()
				}
				wait := r.failSlowly()
				if when == "during" {
					crash()
				}
				wait()
				time.Sleep(10 * time.Minute)
				require.Equal(t, hv.StateRunning, r.stateOf("c"))
			})
		})
	}
}

func TestAFailedLiveRestartKeepsTheListOfAShutdown(t *testing.T) {
	onSlowRig(t, 200*mib, rawVM, func(t *testing.T, r *slowRig) {
		r.start("raw")
		wait := r.failSlowly()
		r.VMs.BeginStopping(true) // as after the UPS's alarm
		wait()
		require.Equal(t, []string{"raw"}, r.Config.Store().Running())
	})
}

func TestAPowerOffEndsALiveRestart(t *testing.T) {
	onSlowRig(t, 200*mib, rawVM, func(t *testing.T, r *slowRig) {
		r.start("raw")
		r.raw.delay.Store(int64(5 * time.Second))
		done := make(chan error, 2)
		go func() { done <- r.RestartLive(t.Context()) }()
		synctest.Wait()
		r.raw.delay.Store(0)
		go func() { done <- r.PowerOff(t.Context()) }()
		t.Log(<-done, <-done)
		require.True(t, r.warm.Left == nil, "the node has jumped although it was told to power off")
	})
}

func TestAHangingFlushOfALiveRestartBlocksNoOtherVM(t *testing.T) {
	onSlowRig(t, 200*mib, rawVM+"  - {name: b, memory: 8M, kernel: talk}\n", func(t *testing.T, r *slowRig) {
		r.start("raw", "b")
		r.raw.delay.Store(int64(time.Hour))
		go r.RestartLive(t.Context())
		synctest.Wait()
		r.raw.delay.Store(0)
		begin := time.Now()
		assert.NoError(t, r.vm("b").Stop())
		assert.Less(t, time.Since(begin), 30*time.Second, "power-off of a VM without disks")
		time.Sleep(2 * time.Hour)
	})
}

func TestALiveRestartGivesUpOnAHangingStateDisk(t *testing.T) {
	onSlowRig(t, 200*mib, rawVM, func(t *testing.T, r *slowRig) {
		r.start("raw")
		r.state.delay.Store(int64(time.Hour))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		begin := time.Now()
		require.ErrorContains(t, r.RestartLive(ctx), "settings are not stored")
		assert.Less(t, time.Since(begin), 6*time.Minute)
		r.state.delay.Store(0)
		time.Sleep(5 * time.Hour)
	})
}

func TestAGuestResumesIfItsFlushHangsInALiveRestart(t *testing.T) {
	onSlowRig(t, 200*mib, rawVM, func(t *testing.T, r *slowRig) {
		r.start("raw")
		r.raw.delay.Store(int64(time.Minute))
		begin, inUse := time.Now(), r.machine.Arena.InUse()
		require.Error(t, r.RestartLive(t.Context()))
		assert.Less(t, time.Since(begin), 75*time.Second)
		assert.Equal(t, inUse, r.machine.Arena.InUse())
		r.requireMemory("raw")
		r.raw.delay.Store(0)
		time.Sleep(time.Hour)
		r.cycle()
		r.requireContinued("raw")
	})
}

func manyVMs(n int) (vms string, names []string) {
	for i := range n {
		names = append(names, fmt.Sprint("v", i))
		vms += "  - {name: " + names[i] + ", memory: 4M, kernel: talk}\n"
	}
	return vms, names
}

func TestALiveRestartKeepsManyVMs(t *testing.T) {
	vms, names := manyVMs(tier.Pick(20, 200, 200))
	onSlowRig(t, 2000*mib, vms, func(t *testing.T, r *slowRig) {
		r.start(names...)
		r.cycle()
		require.Equal(t, len(names), r.LiveStart().Kept)
	})
}

func TestAnEditWaitsForTheStandstill(t *testing.T) {
	vms, names := manyVMs(2)
	onSlowRig(t, 200*mib, vms, func(t *testing.T, r *slowRig) {
		r.start(names...)
		standstill, err := r.VMs.BeginStandstill(t.Context())
		require.NoError(t, err)
		edited := make(chan error, 1)
		go func() { edited <- nodetest.Replace(t, r.Node, "memory: 4M", "memory: 6M") }()
		synctest.Wait()
		for _, v := range standstill.On() {
			d, err := standstill.Depart(t.Context(), v)
			require.NoError(t, err)
			require.NoError(t, d.Abort())
		}
		require.Empty(t, edited)
		standstill.End()
		require.NoError(t, <-edited)
	})
}

func TestPendingMemoryStaysPendingInALiveRestart(t *testing.T) {
	onSlowRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: talk}\n", func(t *testing.T, r *slowRig) {
		r.start("a")
		require.NoError(t, nodetest.Replace(t, r.Node, "memory: 8M", "memory: 16M"))
		require.Empty(t, r.LiveObstacles())
		r.cycle()
		r.requireContinued("a")
	})
}

func TestAPendingDiskStaysPendingInALiveRestart(t *testing.T) {
	onSlowRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: talk, disks: [{volume: main/a}]}\n", func(t *testing.T, r *slowRig) {
		r.start("a")
		r.put("a", 0, 7)
		require.NoError(t, nodetest.Replace(t, r.Node, "main/a", "main/b"))
		time.Sleep(time.Minute)
		require.Equal(t, "main/a", r.vm("a").Definition().Disks[0].Volume)
		r.cycle()
		r.requireContinued("a")
		assert.Equal(t, "main/a", r.vm("a").Definition().Disks[0].Volume)
		assert.EqualValues(t, 7, r.get("a", 0))
	})
}

func TestALiveRestartKeepsWritesToMirrorsAndQcow2(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64*mib)
		r := &slowRig{liveRig: &liveRig{t: t, machine: m, warm: m.EnableWarm()}}
		m.AddDisk(mib)
		m.AddDisk(2 * labeltest.MinSize)
		m.AddDisk(2 * labeltest.MinSize)
		r.config = "node: {state: sdb}\nvms: [{name: a, memory: 8M, kernel: talk, disks: [{ram: 64K}]}]\n"
		r.Node, _ = m.NewNode(t, r.config)
		createMirror(t, r.Node)
		time.Sleep(10 * time.Second)
		require.NoError(t, r.Pools.SlabPool("tank/a").Create("a", 4*mib))
		require.NoError(t, qcow2.Create(m.Host.Disks[0].Disk, qcow2.New{Size: 4 * mib}))
		require.NoError(t, nodetest.Replace(t, r.Node, "{ram: 64K}", "{volume: tank/a}, {device: sda, format: qcow2}"))
		r.start("a")
		for round := range byte(3) {
			r.put("a", 0, round+1)
			r.put("a", 1, round+1)
			r.cycle()
			r.requireContinued("a")
			require.Equal(t, round+1, r.get("a", 0))
			require.Equal(t, round+1, r.get("a", 1))
		}
	})
}

func TestALiveRestartKeepsHotPluggedDevices(t *testing.T) {
	onSlowRig(t, 200*mib, "  - {name: a, machine: ringo-3, memory: 8M, kernel: talk, cdroms: [{}], disks: [{ram: 64K}], nics: [{network: lan}]}\n", func(t *testing.T, r *slowRig) {
		r.start("a")
		r.put("a", 0, 1)
		require.NoError(t, nodetest.Replace(t, r.Node, "{ram: 64K}", "{ram: 64K}, {volume: main/a}, {ram: 128K}", "{network: lan", "{network: lan}, {network: lan"))
		time.Sleep(time.Second)
		require.Nil(t, r.vm("a").Next())
		r.put("a", 1, 2)
		r.put("a", 2, 3)
		require.NoError(t, nodetest.Replace(t, r.Node, "memory: 8M", "memory: 16M"))
		require.NoError(t, r.Editor.ChangeMedium("a", 0, bundle.CDROM{Volume: "main/b"}))
		require.NoError(t, nodetest.Replace(t, r.Node, ", {ram: 128K}", ""))
		for range 2 {
			r.cycle()
			r.requireContinued("a")
			for i := range 3 {
				require.EqualValues(t, i+1, r.get("a", i))
			}
			require.EqualValues(t, 8*mib, r.vm("a").Definition().Memory)
			require.EqualValues(t, 16*mib, r.vm("a").Next().Memory)
			require.Equal(t, "main/b", r.vm("a").Definition().CDROMs[0].Volume)
		}
		require.NoError(t, r.vm("a").Stop())
		r.start("a")
		require.EqualValues(t, 1, r.get("a", 0))
	})
}

func TestSnapshotsAndHibernationOutlastALiveRestart(t *testing.T) {
	onSlowRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: talk, disks: [{volume: main/a}]}\n  - {name: h, autostart: true, memory: 8M, kernel: talk, disks: [{volume: main/b}]}\n", func(t *testing.T, r *slowRig) {
		r.start("a", "h")
		r.Autostart()
		r.requireMemory("a")
		r.requireMemory("h")
		r.put("a", 0, 1)
		require.NoError(t, nodetest.Take(t, r.Node, "a", "one", false))
		r.put("a", 0, 2)
		require.NoError(t, r.Hibernation.Hibernate(t.Context(), r.vm("h"), snapshot.Options{Progress: func(uint64) {}}))
		r.cycle()
		require.EqualValues(t, 2, r.get("a", 0))
		require.True(t, r.vm("h").IsHibernated())
		r.start("h")
		r.requireContinued("h")
		require.NoError(t, nodetest.Take(t, r.Node, "a", "two", false))
		require.NoError(t, nodetest.Revert(t, r.Node, "a", "one"))
		r.cycle()
		require.EqualValues(t, 1, r.get("a", 0))
		r.requireContinued("a")
		r.requireContinued("h")
		require.NoError(t, r.vm("a").Reset())
		time.Sleep(time.Second)
		require.Contains(t, nodetest.Output(r.vm("a")), "ready")
	})
}

func TestALiveRestartKeepsEachKindOfVM(t *testing.T) {
	for name, def := range map[string]string{
		"full":    "memory: 200M, kernel: talk",
		"uefi":    "memory: 64M, machine: ringo-3, firmware: uefi, tpm: true",
		"bios":    "memory: 64M, machine: ringo-3, firmware: bios",
		"hotadd":  "memory: 64M, memory-max: 256M, kernel: talk",
		"balloon": "memory: 96M, memory-min: 64M, kernel: talk, vcpus: 2",
	} {
		t.Run(name, func(t *testing.T) {
			onSlowRig(t, 240*mib, "  - {name: a, "+def+"}\n", func(t *testing.T, r *slowRig) {
				r.start("a")
				time.Sleep(time.Second)
				if name == "hotadd" {
					require.NoError(t, nodetest.Replace(t, r.Node, "memory: 64M", "memory: 192M"))
				}
				before, _ := r.vm("a").NVRAM().Get()
				memory := r.vm("a").Machine().Memory()
				r.cycle()
				inUse := r.machine.Arena.InUse()
				r.cycle()
				require.Equal(t, inUse, r.machine.Arena.InUse())
				after, _ := r.vm("a").NVRAM().Get()
				require.True(t, bytes.Equal(before, after))
				require.Equal(t, memory, r.vm("a").Machine().Memory())
				require.Equal(t, hv.StateRunning, r.stateOf("a"))
			})
		})
	}
}

func TestAfterALiveRestartALostVMBootsAndAnOffVMStaysOff(t *testing.T) {
	onSlowRig(t, 200*mib, "  - {name: a, autostart: false, memory: 8M, kernel: talk, disks: [{volume: main/a}]}\n  - {name: o, autostart: true, memory: 8M, kernel: talk}\n", func(t *testing.T, r *slowRig) {
		r.Autostart()
		require.NoError(t, r.vm("o").Stop())
		r.cycle()
		r.start("a")
		r.leave()
		r.damage("live-state")
		r.next()
		require.Len(t, r.LiveStart().Lost, 1)
		r.Autostart()
		synctest.Wait()
		require.Contains(t, nodetest.Output(r.vm("a")), "ready")
		require.NotEqual(t, hv.StateRunning, r.stateOf("o"))
		require.Empty(t, r.Config.Store().Running())
	})
}

// setClock is a guest that sets the year of its RTC, and turns itself off.
func setClock(t *testing.T) []byte {
	const magic, addresses, base = 0x1BADB002, 1 << 16, 0x10_0000
	sum := uint32(magic)
	sum += addresses
	a := asm.New(asm.Bits32, base)
	a.Data32(magic, addresses, -sum, base, base, 0, 0, base+32)
	a.Raw(0xB0, 9, 0xE6, 0x70, 0xB0, 0x40, 0xE6, 0x71) // writes 40H to register 9 by the ports 70H and 71H
	a.Mov(asm.DX, asm.Imm(layout.PM1CntPort))
	a.Mov(asm.AX, asm.Imm(layout.S5SleepType<<10|1<<13))
	a.Out(asm.DX, asm.AX)
	a.Hlt()
	code, err := a.Bytes()
	require.NoError(t, err)
	return code
}

func TestALiveRestartStoresTheNVRAMOfAVMThatIsOff(t *testing.T) {
	for _, rest := range []time.Duration{5 * time.Second, 500 * time.Millisecond} {
		t.Run(rest.String(), func(t *testing.T) {
			onSlowRig(t, 200*mib, "  - {name: a, machine: ringo-3, memory: 8M, kernel: talk}\n", func(t *testing.T, r *slowRig) {
				require.NoError(t, nodetest.Replace(t, r.Node, "kernel: talk", "kernel: setclock"))
				r.start("a")
				time.Sleep(rest)
				require.Equal(t, hv.StateStopped, r.stateOf("a"))
				before, _ := r.vm("a").NVRAM().Get()
				require.NotEmpty(t, before)
				r.cycle()
				after, _ := r.vm("a").NVRAM().Get()
				require.True(t, bytes.Equal(before, after), "%d bytes before, %d after", len(before), len(after))
			})
		})
	}
}

func TestALiveRestartKeepsImageDisks(t *testing.T) {
	onSlowRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: talk, disks: [{ram: 64K}]}\n", func(t *testing.T, r *slowRig) {
		require.NoError(t, nodetest.Replace(t, r.Node, "{ram: 64K}", "{image: img}, {image: img}"))
		r.start("a")
		r.put("a", 0, 3)
		require.NoError(t, block.Do(r.vm("a").Backends().Disk(1), &block.Request{Op: block.WriteZeroes, Length: 1 << 19, Unmap: true}))
		r.cycle()
		require.EqualValues(t, 3, r.get("a", 0))
		require.EqualValues(t, 0, r.get("a", 1))
	})
}
