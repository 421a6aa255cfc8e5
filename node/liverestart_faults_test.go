package node_test

import (
	"bytes"
	"context"
	"fmt"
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
	"ringo/testkit/tier"
	"ringo/x86/asm"
)

const rawVM = "  - {name: raw, memory: 8M, kernel: talk, disks: [{device: sdd}]}\n"

func TestAutostartGoesOnAfterAFailedLiveRestart(t *testing.T) {
	onLiveRig(t, 200*mib, rawVM+"  - {name: late, memory: 8M, kernel: talk, autostart: true, start-delay: 10s}\n", func(t *testing.T, r *liveRig) {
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
			onLiveRig(t, 200*mib, rawVM+"  - {name: c, memory: 8M, kernel: talk, on-crash: restart}\n", func(t *testing.T, r *liveRig) {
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
	onLiveRig(t, 200*mib, rawVM, func(t *testing.T, r *liveRig) {
		r.start("raw")
		wait := r.failSlowly()
		r.VMs.BeginStopping(true) // as after the UPS's alarm
		wait()
		require.Equal(t, []string{"raw"}, r.Config.Store().Running())
	})
}

func TestAPowerOffEndsALiveRestart(t *testing.T) {
	onLiveRig(t, 200*mib, rawVM, func(t *testing.T, r *liveRig) {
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
	onLiveRig(t, 200*mib, rawVM+"  - {name: b, memory: 8M, kernel: talk}\n", func(t *testing.T, r *liveRig) {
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
	onLiveRig(t, 200*mib, rawVM, func(t *testing.T, r *liveRig) {
		r.start("raw")
		r.state.delay.Store(int64(time.Hour))
		go r.Config.Store().Flush()
		synctest.Wait()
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
	onLiveRig(t, 200*mib, rawVM, func(t *testing.T, r *liveRig) {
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
	onLiveRig(t, 2000*mib, vms, func(t *testing.T, r *liveRig) {
		r.start(names...)
		r.cycle()
		require.Equal(t, len(names), r.LiveStart().Kept)
	})
}

func TestAnEditWaitsForTheStandstill(t *testing.T) {
	vms, names := manyVMs(2)
	onLiveRig(t, 200*mib, vms, func(t *testing.T, r *liveRig) {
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
	onLiveRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: talk}\n", func(t *testing.T, r *liveRig) {
		r.start("a")
		require.NoError(t, nodetest.Replace(t, r.Node, "memory: 8M", "memory: 16M"))
		require.Empty(t, r.obstacles())
		r.cycle()
		r.requireContinued("a")
	})
}

func TestAPendingDiskStaysPendingInALiveRestart(t *testing.T) {
	onLiveRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: talk, disks: [{volume: main/a}]}\n", func(t *testing.T, r *liveRig) {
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
		r := newLiveRig(t, 64*mib)
		m := r.machine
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
	onLiveRig(t, 200*mib, "  - {name: a, machine: ringo-3, memory: 8M, kernel: talk, cdroms: [{}], disks: [{ram: 64K}], nics: [{network: lan}]}\n", func(t *testing.T, r *liveRig) {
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
	onLiveRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: talk, disks: [{volume: main/a}]}\n  - {name: h, autostart: true, memory: 8M, kernel: talk, disks: [{volume: main/b}]}\n", func(t *testing.T, r *liveRig) {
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
			onLiveRig(t, 240*mib, "  - {name: a, "+def+"}\n", func(t *testing.T, r *liveRig) {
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
	onLiveRig(t, 200*mib, "  - {name: a, autostart: false, memory: 8M, kernel: talk, disks: [{volume: main/a}]}\n  - {name: o, autostart: true, memory: 8M, kernel: talk}\n", func(t *testing.T, r *liveRig) {
		r.Autostart()
		require.NoError(t, r.vm("o").Stop())
		r.cycle()
		r.start("a")
		r.leave()
		r.damage("live-state")
		require.Len(t, r.arrive().Lost, 1)
		r.requireBooted("a")
		require.NotEqual(t, hv.StateRunning, r.stateOf("o"))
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
			onLiveRig(t, 200*mib, "  - {name: a, machine: ringo-3, memory: 8M, kernel: talk}\n", func(t *testing.T, r *liveRig) {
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
	onLiveRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: talk, disks: [{ram: 64K}]}\n", func(t *testing.T, r *liveRig) {
		require.NoError(t, nodetest.Replace(t, r.Node, "{ram: 64K}", "{image: img}, {image: img}"))
		r.start("a")
		r.put("a", 0, 3)
		require.NoError(t, block.Do(r.vm("a").Backends().Disk(1), &block.Request{Op: block.WriteZeroes, Length: 1 << 19, Unmap: true}))
		r.cycle()
		require.EqualValues(t, 3, r.get("a", 0))
		require.EqualValues(t, 0, r.get("a", 1))
	})
}
