package hv

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/devices/ahci/ahcitest"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/machine"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/snapshot"
	"ringo/storage/block"
	"ringo/storage/ram"
	"ringo/x86"
	"ringo/x86/asm"
)

// countingLink counts the frames that leave a VM.
type countingLink struct {
	ether.Link
	frames atomic.Int32
}

func (l *countingLink) Send(b []ether.Frame) int {
	l.frames.Add(int32(len(b)))
	return len(b)
}
func (*countingLink) Features() ether.Features { return ether.Features{MTU: 1500} }
func (*countingLink) Connect(ether.Port)       {}
func (*countingLink) Up() bool                 { return true }
func (*countingLink) OnChange(func())          {}
func (*countingLink) Close() error             { return nil }

// slowMedium takes a second for each request.
type slowMedium struct{ block.Disk }

func (*slowMedium) Close() error { return nil }

func (d *slowMedium) Submit(queue int, batch []*block.Request) {
	batch = slices.Clone(batch)
	time.AfterFunc(time.Second, func() { d.Disk.Submit(queue, batch) })
}

// protectedVM is a primary and its secondary, which share a disk. The test is the guest's drivers.
type protectedVM struct {
	t *testing.T
	firmwareVM
	primary   *Primary
	secondary *testVM
	standby   *MigrationDestination
	disk      []byte
	link      countingLink
	cd        slowMedium
	stores    atomic.Int32
}

func withProtectedVM(t *testing.T, uefi bool, test func(*testing.T, *protectedVM)) {
	synctest.Test(t, func(t *testing.T) {
		v := &protectedVM{t: t, disk: make([]byte, 1<<20)}
		v.cd.Disk = ram.NewBytes(bytes.Repeat([]byte{9}, 4096), true)
		define := func(c *Config) {
			c.Machine, c.Memory = MachineRingo3, 32<<20
			if uefi {
				c.Kernel, c.Firmware = nil, machine.Firmware{Kind: machine.UEFI}
			}
			c.Vsock, c.Agent = true, true
			c.SyncNVRAM = func() error {
				v.stores.Add(1)
				return nil
			}
			c.Backends = func() (*machine.Backends, error) {
				return &machine.Backends{
					Disks:  []machine.Disk{{Disk: ram.NewBytes(v.disk, false)}},
					CDROMs: []machine.CDROM{{Medium: &v.cd}},
					NICs:   []machine.NIC{{Link: &v.link, MAC: ether.MAC{2, 5: 1}}},
				}, nil
			}
		}
		code := func(a *asm.Asm) {
			print(a, "F")
			idle(a)
		}
		v.testVM, v.secondary = newTestVM(t, define, code), newTestVM(t, define, code)
		defer v.close(t)
		defer v.secondary.close(t)
		v.boot(t, v.Start)
		var err error
		v.standby, err = v.secondary.ReceiveMigration()
		require.NoError(t, err)
		v.primary, err = v.Protect()
		require.NoError(t, err)
		_, err = v.primary.CopyContext(t.Context(), v.standby)
		require.NoError(t, err)
		require.NoError(t, v.primary.Converge())
		v.primary.Acknowledge(v.checkpoint())
		test(t, v)
	})
}

func (*protectedVM) IsHot(memory.GPA) bool { return false }

func (v *protectedVM) CopyPage(s *memory.Space, g memory.GPA) error {
	p := make([]byte, memory.Page4K)
	require.NoError(v.t, s.ReadAt(p, g))
	return v.standby.Memory(g, p)
}

func (v *protectedVM) checkpoint() *Checkpoint {
	c, err := v.primary.Checkpoint(v.t.Context(), v)
	require.NoError(v.t, err)
	return &c
}

func (v *protectedVM) takeOver(c *Checkpoint, age time.Duration) {
	var state bytes.Buffer
	w, _ := snapshot.NewWriter(&state)
	for i := range c.Sections {
		require.NoError(v.t, w.Section(&c.Sections[i]))
	}
	require.NoError(v.t, w.Close())
	v.standby.CatchUp(age, true)
	require.NoError(v.t, v.standby.State(state.Bytes()))
	require.NoError(v.t, v.standby.Activate(true))
}

func (v *protectedVM) driver(slot, function int, features uint64) *virtiotest.Driver {
	d := virtiotest.AttachECAM(v.t, v.board.space, v.board.mmio, uint64(layout.Q35ECAMBase)+uint64(function)<<12, slot, 4<<20)
	d.Start(features, 8)
	return d
}

func offer(d *virtiotest.Driver, queue int, out []byte, in ...virtio.Buffer) (sent virtio.Buffer) {
	var list []virtio.Buffer
	if out != nil {
		sent = d.Put(out)
		list = append(list, sent)
	}
	d.Queues[queue].Add(list, in)
	d.Queues[queue].Notify()
	time.Sleep(time.Millisecond)
	return sent
}

// write has the guest write 7s to the first sector.
func (v *protectedVM) write() (data, status memory.GPA) {
	d := v.driver(1, 0, 0)
	result := d.Put([]byte{0xFF})
	return offer(d, 0, append([]byte{1, 15: 0}, bytes.Repeat([]byte{7}, 512)...), result).GPA + 16, result.GPA
}

// outputs emit something, and return a test of whether it has left the VM.
var outputs = map[string]func(*protectedVM) func() bool{
	"frame": func(v *protectedVM) func() bool {
		offer(v.driver(17, 0, 0), 1, make([]byte, 12+60))
		return func() bool { return v.link.frames.Load() != 0 }
	},
	"write": func(v *protectedVM) func() bool {
		v.write()
		return func() bool { return v.disk[0] == 7 }
	},
	"zeroes": func(v *protectedVM) func() bool {
		v.disk[0] = 1
		go block.Do(v.GuestDisk(0), &block.Request{Op: block.WriteZeroes, Length: 4096})
		return func() bool { return v.disk[0] == 0 }
	},
	"UEFI variable": func(v *protectedVM) func() bool {
		v.program(0x3F)
		return func() bool { return v.record(v.t).Variables[0] == 0x3F }
	},
	"store of the TPM": func(v *protectedVM) func() bool {
		v.board.storeNVRAM(func(error) {})
		return func() bool { return v.stores.Load() != 0 }
	},
	"agent": func(v *protectedVM) func() bool {
		const multiport, transmit = 1 << 1, 5
		var left atomic.Bool
		v.Agent().SetReceiver(func(p []byte) { left.Store(string(p) == "reply") })
		offer(v.driver(26, 2, multiport), transmit, []byte("reply"))
		return left.Load
	},
	"vsock": func(v *protectedVM) func() bool {
		const response, data = 2, 5
		var left atomic.Bool
		d := v.driver(28, 0, 0)
		go func() {
			if c, err := v.Dial(v.t.Context(), 9); err == nil {
				_, err = io.ReadFull(c, make([]byte, 1))
				left.Store(err == nil)
			}
		}()
		request := d.Room(128)
		offer(d, 0, nil, request)
		h := d.Get(request)
		reply := bytes.Join([][]byte{h[8:16], h[:8], h[20:24], h[16:20], h[24:44]}, nil)
		reply[30] = response
		offer(d, 1, reply)
		binary.LittleEndian.PutUint32(reply[24:], 1)
		reply[30] = data
		offer(d, 1, append(reply, 'x'))
		return left.Load
	},
	"power-off": func(v *protectedVM) func() bool {
		v.board.end(Reason{Cause: CausePowerOff})
		return func() bool { return len(v.stopped) != 0 }
	},
	"snapshot": func(v *protectedVM) func() bool {
		var left atomic.Bool
		d, err := v.StartMigration(nil)
		require.NoError(v.t, err)
		go func() { left.Store(d.Freeze(v.t.Context()) == nil) }()
		return left.Load
	},
}

func TestOutputWaitsForALaterCheckpoint(t *testing.T) {
	for name, emit := range outputs {
		for _, end := range []string{"acknowledged", "dropped", "fenced"} {
			t.Run(name+"/"+end, func(t *testing.T) {
				withProtectedVM(t, name == "UEFI variable", func(t *testing.T, v *protectedVM) {
					earlier := v.checkpoint()
					hasLeft := emit(v)
					synctest.Wait()
					v.primary.Acknowledge(earlier)
					later := v.checkpoint()
					require.NotEqual(t, later.Running, later.PoweredOff)
					time.Sleep(time.Minute)
					require.False(t, hasLeft())
					switch end {
					case "acknowledged":
						v.primary.Acknowledge(later)
					case "fenced":
						require.NoError(t, v.Stop())
						fallthrough
					default:
						require.NoError(t, v.primary.Abort())
					}
					synctest.Wait()
					require.Equal(t, end != "fenced", hasLeft())
				})
			})
		}
	}
}

func TestHeldWriteHasTheDataOfItsCheckpoint(t *testing.T) {
	for _, takeover := range []bool{false, true} {
		withProtectedVM(t, false, func(t *testing.T, v *protectedVM) {
			data, status := v.write()
			require.Len(t, v.primary.Wanted(), 1)
			c := v.checkpoint()
			require.Zero(t, c.Pause, "it waits for no disk")
			require.NoError(t, v.board.space.WriteAt([]byte{8}, data))
			survivor := &firmwareVM{testVM: v.testVM}
			if takeover {
				v.takeOver(c, 0)
				survivor.testVM = v.secondary
			} else {
				v.primary.Acknowledge(c)
			}
			synctest.Wait()
			require.EqualValues(t, 7, v.disk[0])
			require.Equal(t, "\x00", survivor.read(t, status, 1))
		})
	}
}

func TestTakeoverCatchesUp(t *testing.T) {
	withProtectedVM(t, true, func(t *testing.T, v *protectedVM) {
		time.Sleep(time.Minute)
		v.program(0x3F)
		c := v.checkpoint()
		time.Sleep(3 * time.Second)
		v.takeOver(c, 3*time.Second)
		synctest.Wait()
		tsc := func(b *board) uint64 { return b.cpus[0].area.GuestTSC(b.tsc()) }
		require.Equal(t, tsc(v.board), tsc(v.secondary.board))
		require.EqualValues(t, 0x3F, (&firmwareVM{testVM: v.secondary}).record(t).Variables[0])
	})
}

// slowSink makes a checkpoint take time.
type slowSink struct{ PageSink }

func (slowSink) CopyPage(*memory.Space, memory.GPA) error {
	time.Sleep(time.Second)
	return nil
}

func TestCheckpointLosesNoTime(t *testing.T) {
	withProtectedVM(t, true, func(t *testing.T, v *protectedVM) {
		require.NoError(t, v.board.space.WriteAt([]byte{1}, 4<<20))
		before, offset := v.board.clock.Now(), v.board.cpus[0].area.TSCOffset
		c, err := v.primary.Checkpoint(t.Context(), slowSink{v})
		require.NoError(t, err)
		require.Positive(t, c.Pause)
		require.Equal(t, c.Pause, v.board.clock.Now()-before)
		require.Equal(t, offset, v.board.cpus[0].area.TSCOffset)
	})
}

func TestGuestWaitsWhenTooMuchIsDirty(t *testing.T) {
	withProtectedVM(t, true, func(t *testing.T, v *protectedVM) {
		require.NoError(t, v.board.space.WriteAt(make([]byte, (MaxNewPages+1)*memory.Page4K), 4<<20))
		require.Len(t, v.primary.Wanted(), 1)
		require.NoError(t, v.Reset())
		time.Sleep(time.Minute)
		require.Equal(t, "F", v.printed())
		v.checkpoint()
		time.Sleep(time.Minute)
		require.Equal(t, "FF", v.printed())
	})
}

func TestCheckpointWaitsForNoCD(t *testing.T) {
	withProtectedVM(t, false, func(t *testing.T, v *protectedVM) {
		const buffer = 8 << 20
		p := ahcitest.Port{Base: 4 << 20,
			Memory: v.board.space, MMIO: v.board.mmio, Config: uint64(layout.Q35ECAMBase) + layout.LPCSlot<<15 + 2<<12}
		p.SetMaster(true)
		p.Start()
		p.Issue(0, ahcitest.Packet([]byte{0x28, 8: 1}, ahcitest.Region{At: buffer, Size: 2048}))
		time.Sleep(time.Millisecond)
		c := v.checkpoint()
		require.Zero(t, c.Pause)
		v.takeOver(c, 0)
		time.Sleep(time.Minute)
		require.Equal(t, "\x09", v.read(t, buffer, 1))
		require.Equal(t, "\x09", (&firmwareVM{testVM: v.secondary}).read(t, buffer, 1))
	})
}

// Linux restarts its lockup and stall detectors whenever the clock says that the VM was paused.
func TestCheckpointLeavesTheParavirtualClockAlone(t *testing.T) {
	withProtectedVM(t, false, func(t *testing.T, v *protectedVM) {
		const at, size = 4 << 20, 32
		clock := v.board.machine.Clock()
		require.True(t, clock.WriteMSR(0, x86.MSRKVMSystemTimeNew, at|1))
		time.Sleep(time.Minute)
		before, began := v.read(t, at, size), clock.Nanos()
		c, err := v.primary.Checkpoint(t.Context(), slowSink{v})
		require.NoError(t, err)
		require.Equal(t, before, v.read(t, at, size))
		require.InDelta(t, int64(c.Pause), clock.Nanos()-began, 10)
		require.NoError(t, v.Quiesce(t.Context(), func() error { return nil }))
		require.NotEqual(t, before, v.read(t, at, size), "another pause is reported")
	})
}

func TestPauseAndResumeAskForACheckpoint(t *testing.T) {
	withProtectedVM(t, false, func(t *testing.T, v *protectedVM) {
		require.NoError(t, v.Pause(t.Context()))
		require.Len(t, v.primary.Wanted(), 1)
		require.False(t, v.checkpoint().Running)
		require.NoError(t, v.Resume())
		require.Len(t, v.primary.Wanted(), 1)
		require.True(t, v.checkpoint().Running)
	})
}

func TestPeriodicTimerKeepsItsPhase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newTestVM(t, nil, func(a *asm.Asm) {
			const spurious, timer, initialCount, periodic = 0xF0, 0x320, 0x380, 1 << 17
			for _, w := range [][2]int64{{spurious, 0x1FF}, {timer, periodic | 0x40}, {initialCount, 170_000_000}} {
				a.Mov(asm.Abs(int64(layout.LAPICBase)+w[0]).Dword(), asm.Imm(w[1]))
			}
		})
		defer v.close(t)
		require.NoError(t, v.Start())
		synctest.Wait()
		p, err := v.Protect()
		require.NoError(t, err)
		phase := func() uint64 {
			synctest.Wait()
			return v.board.cpus[0].area.TimerTSC % v.board.cpus[0].area.TimerPeriod
		}
		before := phase()
		require.NoError(t, v.board.space.WriteAt([]byte{1}, 4<<20))
		_, err = p.Checkpoint(t.Context(), slowSink{new(protectedVM)})
		require.NoError(t, err)
		require.Equal(t, before, phase())
	})
}
