package ringdisk

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ringo/drivers/scsi/ringdisk/ringtest"
	"ringo/drivers/scsi/scsitest"
	"ringo/internal/scsiring"
	"ringo/storage/block"
)

// rig is a card with a supervisor that the test drives.
type rig struct {
	t      *testing.T
	card   *Card
	run    *Run
	vm     *ringtest.VM
	found  chan *Disk
	failed chan error
}

func inBubble(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, found: make(chan *Disk, 8), failed: make(chan error, 8)}
		r.card = NewCard(Config{Name: "card", Queues: 2, Found: func(d *Disk) { r.found <- d }, Log: t.Logf})
		defer r.kill()
		test(r)
	})
}

func (r *rig) boot(paths ...ringtest.Path) {
	r.run = r.card.Start(func(err error) { r.failed <- err })
	r.vm = ringtest.Start(r.run.Queues, paths...)
	<-r.run.Scanned()
}

func (r *rig) kill() {
	if r.vm != nil {
		r.vm.Kill()
		r.run.Close()
		r.vm = nil
	}
}

func newUnit(wwn byte) *scsitest.Unit {
	u := scsitest.NewDisk(512, 1<<14)
	u.Serial, u.NAA = "serial", []byte{0x50, 7: wwn}
	return u
}

func pathTo(id uint32, u *scsitest.Unit) ringtest.Path {
	return ringtest.Path{ID: id, Target: id, MaxTransfer: 64 << 10, Execute: u.Execute}
}

type reply chan error

func (c reply) Complete(r *block.Request, _ bool) { c <- r.Err }

func start(d *Disk, queue int, r block.Request) reply {
	c := make(reply, 1)
	r.Done = c
	if r.Op <= block.Write {
		r.Length = block.Bytes(r.Pieces)
	}
	d.Submit(queue, []*block.Request{&r})
	return c
}

func write(d *Disk, value byte) reply {
	return start(d, 0, block.Request{Op: block.Write, Pieces: [][]byte{bytes.Repeat([]byte{value}, 512)}})
}

func flush(d *Disk) error { return <-start(d, 0, block.Request{Op: block.Flush}) }

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) waits(c reply, d time.Duration) {
	r.t.Helper()
	select {
	case err := <-c:
		r.t.Fatalf("the request has ended with %v, and should wait", err)
	case <-time.After(d):
	}
}

// loseFirstWrite makes the path fail with its first write, which is kept to be executed late.
func loseFirstWrite(p *ringtest.Path, late *func()) {
	var once atomic.Bool
	p.Intercept = func(r *scsiring.Request, run func()) scsiring.Outcome {
		if r.Op == scsiring.OpDataOut && once.CompareAndSwap(false, true) {
			*late = run
		}
		if once.Load() {
			return scsiring.Lost
		}
		return scsiring.Answered
	}
}

func TestOperations(t *testing.T) {
	inBubble(t, func(r *rig) {
		u := newUnit(1)
		u.Thin, u.MaxUnmap = true, 16
		r.boot(pathTo(1, u))
		d := <-r.found
		data, got := make([]byte, 300<<10), make([]byte, 300<<10)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data)
		u.With(func() { u.Faults = []scsitest.Reply{scsitest.Check(6, 0x2a, 1), {Status: 0x28}} })
		r.must(<-start(d, 1, block.Request{Op: block.Write, Offset: 1024, Pieces: [][]byte{data[:70001], nil, data[70001:]}}))
		r.must(<-start(d, 0, block.Request{Op: block.Discard, Offset: 1024, Length: 40 * 512}))
		r.must(flush(d))
		r.must(<-start(d, 0, block.Request{Op: block.WriteZeroes, Offset: 2048, Length: 512, FUA: true}))
		copy(data, bytes.Repeat([]byte{scsitest.Unmapped}, 40*512))
		clear(data[1024:1536])
		r.must(<-start(d, 0, block.Request{Op: block.Read, Offset: 1024, Pieces: [][]byte{got[:3], got[3:]}}))
		if !bytes.Equal(got, data) || !bytes.Equal(u.Contents(2, 600), data) || u.Dirty {
			t.Errorf("wrong data, or they are not stable (dirty: %v)", u.Dirty)
		}
		u.With(func() { u.Faults = []scsitest.Reply{scsitest.Check(3, 0x0c, 0)} })
		if err := <-write(d, 1); !errors.Is(err, block.ErrMedium) {
			t.Errorf("a medium error gave %v", err)
		}
		r.must(d.Close())
		if err := <-write(d, 1); !errors.Is(err, block.ErrGone) {
			t.Errorf("after Close: %v", err)
		}
	})
}

// Two disks swap their addresses and path numbers at each restart.
func TestKillsLoseNothing(t *testing.T) {
	inBubble(t, func(r *rig) {
		units := []*scsitest.Unit{newUnit(0), newUnit(1)}
		boot := func(n int) { r.boot(pathTo(1, units[n%2]), pathTo(2, units[1-n%2])) }
		boot(0)
		var stop atomic.Bool
		var writers sync.WaitGroup
		for range units {
			d := <-r.found
			u := units[d.Info().WWN[15]-'0']
			for w := range 4 {
				writers.Go(func() {
					for round := byte(0); !stop.Load(); round++ {
						data := bytes.Repeat([]byte{round, byte(w), u.NAA[7], 0}, 256)
						if err := <-start(d, w, block.Request{Op: block.Write, Offset: uint64(w) << 10, Pieces: [][]byte{data}}); err != nil || !bytes.Equal(u.Contents(uint64(2*w), 2), data) {
							t.Errorf("a write is not on its disk: %v", err)
							return
						}
						time.Sleep(10 * time.Millisecond)
					}
				})
			}
		}
		for n := range 20 {
			time.Sleep(30 * time.Millisecond)
			r.vm.Freeze(true)
			time.Sleep(time.Duration(n) * time.Millisecond)
			r.kill()
			time.Sleep(90 * time.Second)
			boot(n + 1)
		}
		stop.Store(true)
		writers.Wait()
		if len(r.found) != 0 || len(r.failed) != 0 {
			t.Errorf("%d more disks, %d failures", len(r.found), len(r.failed))
		}
	})
}

func TestLostWriteIsEndedBeforeFailover(t *testing.T) {
	inBubble(t, func(r *rig) {
		u := newUnit(1)
		first, second := pathTo(1, u), pathTo(2, u)
		first.InitiatorWWPN, second.InitiatorWWPN = 1, 2
		var late func()
		var resets atomic.Bool
		loseFirstWrite(&first, &late)
		second.Reset = func() bool {
			if resets.Load() {
				late = func() {}
			}
			return resets.Load()
		}
		r.boot(first)
		d := <-r.found
		r.vm.Add(second)
		time.Sleep(time.Second)
		lost := write(d, 1)
		r.waits(lost, 20*time.Second)
		r.kill() // the fabric may still hold it
		r.boot(second)
		r.waits(lost, 20*time.Second)
		resets.Store(true)
		r.must(<-lost)
		r.must(<-write(d, 2))
		late()
		if u.Contents(0, 1)[0] != 2 || len(r.found) != 0 {
			t.Errorf("the sector holds %d; %d more disks", u.Contents(0, 1)[0], len(r.found))
		}
	})
}

func TestLostWriteWithoutLUNResetNeedsCardReset(t *testing.T) {
	inBubble(t, func(r *rig) {
		u := newUnit(1)
		p := pathTo(1, u)
		loseFirstWrite(&p, new(func()))
		r.boot(p)
		lost := write(<-r.found, 1)
		synctest.Wait()
		r.vm.Add(pathTo(1, u))
		r.waits(lost, 5*time.Second)
		if len(r.failed) != 1 {
			t.Fatal("no restart was asked for")
		}
		r.kill()
		r.boot(pathTo(1, u))
		r.must(<-lost)
	})
}

func TestFrozenVMIsReported(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.boot(pathTo(1, newUnit(1)))
		synctest.Wait()
		r.vm.Freeze(true)
		r.waits(write(<-r.found, 1), (commandTimeout+scsiring.Grace+2)*time.Second)
		if len(r.failed) == 0 {
			t.Error("no restart was asked for")
		}
	})
}

func TestWithoutAPath(t *testing.T) {
	inBubble(t, func(r *rig) {
		u := newUnit(1)
		r.boot(pathTo(1, u))
		d := <-r.found
		r.kill()
		aborted := write(d, 1)
		d.Abort(func(*block.Request) bool { return true })
		if err := <-aborted; !errors.Is(err, block.ErrAborted) {
			t.Errorf("Abort gave %v", err)
		}
		held := write(d, 1)
		r.waits(held, RestartTimeout+NoPathTimeout-time.Second)
		if first, later := <-held, <-write(d, 1); !errors.Is(first, block.ErrGone) || !errors.Is(later, block.ErrGone) {
			t.Errorf("after the timeout: %v, then %v", first, later)
		}
		r.boot(pathTo(1, u))
		synctest.Wait()
		r.must(<-write(d, 1))
	})
}

func TestUnpluggedDiskLosesItsCache(t *testing.T) {
	inBubble(t, func(r *rig) {
		u := newUnit(1)
		r.boot(pathTo(1, u))
		d := <-r.found
		replug := func(id uint32) {
			r.vm.Remove(id)
			time.Sleep(time.Second)
			r.vm.Add(pathTo(id+1, u))
		}
		r.must(<-write(d, 1))
		r.kill() // the disk keeps its power
		r.boot(pathTo(1, u))
		r.must(flush(d))
		replug(1)
		r.must(flush(d))
		r.must(<-write(d, 2))
		replug(2)
		if err := flush(d); !errors.Is(err, block.ErrMedium) {
			t.Errorf("the flush of a write that the disk may have lost gave %v", err)
		}
	})
}

// QEMU's MegaRAID fails all commands without data.
func TestHardwareErrorOfTestUnitReady(t *testing.T) {
	inBubble(t, func(r *rig) {
		u := newUnit(1)
		p := pathTo(1, u)
		p.Execute = func(cdb, out []byte) scsitest.Reply {
			if cdb[0] == 0 {
				return scsitest.Check(4, 0x44, 0)
			}
			return u.Execute(cdb, out)
		}
		r.boot(p)
		if len(r.found) != 1 {
			t.Error("the disk is not found")
		}
	})
}

func TestDisksWithoutWWNAreNotMerged(t *testing.T) {
	inBubble(t, func(r *rig) {
		a, b := newUnit(1), newUnit(2)
		a.NAA, b.NAA = nil, nil
		r.boot(pathTo(1, a), pathTo(2, b))
		if len(r.found) != 2 {
			t.Errorf("%d disks for two with the same serial number", len(r.found))
		}
	})
}
