package ringdisk

import (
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

const opInquiry, opWrite = 0x12, 0x2a

func isPage(cdb []byte, page byte) bool { return cdb[0] == opInquiry && cdb[1] == 1 && cdb[2] == page }

func fault(u *scsitest.Unit, replies ...scsitest.Reply) { u.With(func() { u.Faults = replies }) }

func read(d *Disk) error {
	return <-start(d, 0, block.Request{Op: block.Read, Pieces: [][]byte{make([]byte, 512)}})
}

// Linux keeps its device when an array or a RAID controller puts another unit at the same address.
func TestAnotherUnitOnTheSamePath(t *testing.T) {
	for _, code := range [][2]byte{{0x28, 0}, {0x29, 0}, {0x3f, 0x03}, {0x3f, 0x0e}} {
		inBubble(t, func(r *rig) {
			first, second := newUnit(1), newUnit(2)
			fault(second, scsitest.Check(6, code[0], code[1]))
			var unit atomic.Pointer[scsitest.Unit]
			unit.Store(first)
			p := pathTo(1, first)
			p.Execute = func(cdb, out []byte) scsitest.Reply { return unit.Load().Execute(cdb, out) }
			r.boot(p)
			d := <-r.found
			unit.Store(second)
			if err := <-write(d, 1); !errors.Is(err, block.ErrGone) || second.Contents(0, 1)[0] != 0 {
				t.Errorf("after unit attention %x the write gave %v, and the other unit holds %d", code, err, second.Contents(0, 1)[0])
			}
		})
	}
}

func TestUnitThatWasUnmappedComesBack(t *testing.T) {
	inBubble(t, func(r *rig) {
		u := newUnit(1)
		r.boot(pathTo(1, u))
		u.With(func() { u.Type, u.Faults = 0x7f, []scsitest.Reply{scsitest.Check(5, 0x25, 0)} })
		held := write(<-r.found, 1)
		r.waits(held, 10*time.Second)
		u.With(func() { u.Type = 0 })
		r.must(<-held)
	})
}

func TestFailedIdentityPageMakesNoOtherDisk(t *testing.T) {
	for _, page := range []byte{0x80, 0x83} {
		inBubble(t, func(r *rig) {
			u := newUnit(1)
			p := pathTo(1, u)
			r.boot(p)
			d := <-r.found
			r.kill()
			until := time.Now().Add(25 * time.Second)
			p.Execute = func(cdb, out []byte) scsitest.Reply {
				if isPage(cdb, page) && time.Now().Before(until) {
					return scsitest.Check(0xb, 0x47, 0)
				}
				return u.Execute(cdb, out)
			}
			r.boot(p)
			if err := <-write(d, 1); err != nil || len(r.found) != 0 {
				t.Errorf("page %#x: the write gave %v; %d more disks", page, err, len(r.found))
			}
		})
	}
}

func TestAdapterThatRefusesAnOptionalPage(t *testing.T) {
	inBubble(t, func(r *rig) {
		p := pathTo(1, newUnit(1))
		p.Intercept = func(q *scsiring.Request, _ func()) scsiring.Outcome {
			if isPage(q.CDB[:], 0xb0) {
				return scsiring.Failed
			}
			return scsiring.Answered
		}
		r.boot(p)
		if len(r.found) != 1 {
			t.Error("the disk is not found")
		}
	})
}

func TestPlaceOfDisksWithoutWWN(t *testing.T) {
	inBubble(t, func(r *rig) {
		at := func(id uint32, host uint16, target uint32, sas uint64) ringtest.Path {
			u := newUnit(1)
			u.NAA = nil
			p := pathTo(id, u)
			p.Host, p.Target, p.TargetSAS = host, target, sas
			return p
		}
		r.boot(at(1, 0, 0, 0), at(2, 1, 0, 0), at(3, 2, 5, 0x50))
		if len(r.found) != 3 {
			t.Errorf("%d disks for three on different functions of the card", len(r.found))
		}
		before := len(r.found)
		r.kill()
		r.boot(at(1, 2, 6, 0x50))
		if len(r.found) != before { // Linux numbers SAS targets as it finds them
			t.Error("a SAS disk with another target number is taken for a new one")
		}
	})
}

func TestFlushAfterTheUnitHasLostWrites(t *testing.T) {
	deferred := scsitest.Check(3, 0x0c, 0)
	deferred.Sense[0] = 0x71
	for name, c := range map[string]struct {
		reply scsitest.Reply
		want  error
	}{
		"power on":       {scsitest.Check(6, 0x29, 1), block.ErrMedium},
		"deferred error": {deferred, block.ErrMedium},
		"LUN reset":      {scsitest.Check(6, 0x29, 3), nil},
	} {
		inBubble(t, func(r *rig) {
			u := newUnit(1)
			r.boot(pathTo(1, u))
			d := <-r.found
			r.must(<-write(d, 1))
			fault(u, c.reply)
			_ = read(d)
			if err := flush(d); !errors.Is(err, c.want) {
				t.Errorf("%s: the flush gave %v", name, err)
			}
			r.must(flush(d))
		})
	}
}

func TestDiskThatIsUnpluggedWhileItsPathIsDown(t *testing.T) {
	inBubble(t, func(r *rig) {
		u := newUnit(1)
		r.boot(pathTo(1, u))
		d := <-r.found
		r.must(<-write(d, 1))
		u.With(func() { u.NoMedium = true })
		flushed := start(d, 0, block.Request{Op: block.Flush})
		r.waits(flushed, time.Second)
		r.vm.Remove(1)
		r.waits(flushed, time.Second)
		u.With(func() { u.NoMedium = false })
		r.vm.Add(pathTo(2, u))
		if err := <-flushed; !errors.Is(err, block.ErrMedium) {
			t.Errorf("the flush gave %v", err)
		}
	})
}

// A disk without FUA gets a SYNCHRONIZE CACHE after such a write.
func TestForcedWriteDoesNotHideALostCache(t *testing.T) {
	inBubble(t, func(r *rig) {
		u := newUnit(1)
		u.NoCaching = true
		r.boot(pathTo(1, u))
		d := <-r.found
		r.must(<-write(d, 1))
		r.vm.Remove(1)
		time.Sleep(time.Second)
		r.vm.Add(pathTo(2, u))
		forced := <-start(d, 0, block.Request{Op: block.Write, FUA: true, Offset: 512, Pieces: [][]byte{make([]byte, 512)}})
		if err := flush(d); forced != nil || !errors.Is(err, block.ErrMedium) {
			t.Errorf("the write gave %v, and the flush %v", forced, err)
		}
	})
}

// A reset puts a disk's mode pages back to their saved values.
func TestWriteCacheThatIsEnabledLater(t *testing.T) {
	for _, restart := range []bool{false, true} {
		inBubble(t, func(r *rig) {
			const opModeSense, cacheByte = 0x1a, 14
			u := newUnit(1)
			var enabled atomic.Bool
			p := pathTo(1, u)
			p.Execute = func(cdb, out []byte) scsitest.Reply {
				reply := u.Execute(cdb, out)
				if cdb[0] == opModeSense && reply.Status == 0 && !enabled.Load() {
					reply.Data[cacheByte] = 0
				}
				return reply
			}
			r.boot(p)
			d := <-r.found
			enabled.Store(true)
			if restart {
				r.kill()
				r.boot(p)
			} else {
				fault(u, scsitest.Check(6, 0x2a, 1))
			}
			r.must(<-write(d, 1))
			r.must(flush(d))
			if d.Info().Cache || u.Dirty {
				t.Errorf("restart %v: cache %v; the write is only in the cache: %v", restart, d.Info().Cache, u.Dirty)
			}
		})
	}
}

func TestRestartDoesNotCountAsBusy(t *testing.T) {
	inBubble(t, func(r *rig) {
		u := newUnit(1)
		var busy atomic.Bool
		p := pathTo(1, u)
		p.Execute = func(cdb, out []byte) scsitest.Reply {
			if cdb[0] == opWrite && busy.Load() {
				return scsitest.Reply{Status: 0x28}
			}
			return u.Execute(cdb, out)
		}
		busy.Store(true)
		r.boot(p)
		held := write(<-r.found, 1)
		r.waits(held, 100*time.Millisecond)
		r.kill()
		time.Sleep(90 * time.Second)
		r.boot(p)
		r.waits(held, 100*time.Millisecond)
		busy.Store(false)
		r.must(<-held)
	})
}

// An adapter ends all commands at once while its firmware restarts, and it never stops ending the commands on a bad path.
func TestAdapterThatEndsCommands(t *testing.T) {
	for _, standby := range []bool{false, true} {
		inBubble(t, func(r *rig) {
			u := newUnit(1)
			var failing atomic.Bool
			p := pathTo(1, u)
			p.Intercept = func(*scsiring.Request, func()) scsiring.Outcome {
				if failing.Load() {
					return scsiring.Failed
				}
				return scsiring.Answered
			}
			r.boot(p)
			synctest.Wait()
			if standby {
				r.vm.Add(pathTo(2, u))
				time.Sleep(time.Second)
			} else {
				time.AfterFunc(5*time.Second, func() { failing.Store(false) })
			}
			failing.Store(true)
			if err := <-write(<-r.found, 1); err != nil {
				t.Errorf("standby path %v: %v", standby, err)
			}
		})
	}
}

func TestSilentDiskDoesNotHoldTheScanUp(t *testing.T) {
	inBubble(t, func(r *rig) {
		silent := pathTo(2, newUnit(2))
		silent.Start = func(q scsiring.Request, _ []byte, done func(scsiring.Outcome, scsitest.Reply)) {
			time.AfterFunc(time.Duration(q.Timeout)*time.Second, func() { done(scsiring.Failed, scsitest.Reply{}) })
		}
		began := time.Now()
		r.boot(pathTo(1, newUnit(1)), silent)
		if time.Since(began) > time.Minute {
			t.Errorf("the scan took %v", time.Since(began))
		}
	})
}

func TestQueueThatIsNeverStarted(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.run = r.card.Start(func(err error) { r.failed <- err })
		r.vm = ringtest.Start(r.run.Queues[:1], pathTo(1, newUnit(1)))
		r.waits(start(<-r.found, 1, block.Request{Op: block.Flush}), NoPathTimeout-time.Second)
		if len(r.failed) == 0 {
			t.Error("no restart was asked for")
		}
	})
}

func TestAThousandPaths(t *testing.T) {
	inBubble(t, func(r *rig) {
		const disks = 500
		r.found = make(chan *Disk, 2*disks)
		var paths []ringtest.Path
		for i := range uint32(disks) {
			u := newUnit(byte(i))
			u.NAA[6] = byte(i >> 8)
			paths = append(paths, pathTo(2*i+1, u), pathTo(2*i+2, u))
		}
		r.boot(paths...)
		r.vm.Freeze(true)
		var held []reply
		for range disks {
			held = append(held, write(<-r.found, 1))
		}
		r.kill()
		r.boot(paths...)
		for _, c := range held {
			r.must(<-c)
		}
		if len(r.found) != 0 || len(r.failed) != 0 {
			t.Errorf("%d more disks, %d failures", len(r.found), len(r.failed))
		}
	})
}

// Many adapters report no residual with an error. The buffer still has the data of an earlier command.
func TestFailedReadReturnsNoOtherData(t *testing.T) {
	const opRead, recovered, mediumError = 0x28, 1, 3
	for key, want := range map[byte]byte{recovered: 7, mediumError: 0} {
		inBubble(t, func(r *rig) {
			u := newUnit(1)
			p := pathTo(1, u)
			p.Execute = func(cdb, out []byte) scsitest.Reply {
				if cdb[0] != opRead {
					return u.Execute(cdb, out)
				}
				reply := scsitest.Check(key, 0x11, 0)
				reply.Data = []byte{0: 7, 511: 0}
				return reply
			}
			r.boot(p)
			got := make([]byte, 512)
			err := <-start(<-r.found, 0, block.Request{Op: block.Read, Pieces: [][]byte{got}})
			if got[0] != want || (err == nil) != (key == recovered) {
				t.Errorf("sense key %d: the read gave %v, and the byte %d", key, err, got[0])
			}
		})
	}
}

// Every request ends, whatever the driver VM answers.
func TestRandomReplies(t *testing.T) {
	const opInquiry = 0x12 // another answer to it makes another disk
	for seed := range uint64(4) {
		inBubble(t, func(r *rig) {
			var mu sync.Mutex
			var hostile atomic.Bool
			random := rand.New(rand.NewPCG(seed, 0))
			pick := func(from ...byte) byte { return from[random.IntN(len(from))] }
			u := newUnit(1)
			paths := []ringtest.Path{pathTo(1, u), pathTo(2, u)}
			for i := range paths {
				paths[i].Start = func(q scsiring.Request, out []byte, done func(scsiring.Outcome, scsitest.Reply)) {
					mu.Lock()
					outcome, reply := scsiring.Answered, u.Execute(q.CDB[:], out)
					if hostile.Load() && q.Op != scsiring.OpReset && q.CDB[0] != opInquiry && random.IntN(3) == 0 {
						outcome = scsiring.Outcome(pick(0, 0, 0, 1, 2, 3, 4))
						reply = scsitest.Check(pick(0, 1, 2, 3, 5, 6, 0xb), pick(4, 0x25, 0x28, 0x29, 0x3a), pick(0, 1, 2, 0xb))
						reply.Status, reply.Sense[0] = pick(0, 2, 2, 2, 8, 0x18, 0x40), pick(0, 0x70, 0x70, 0x71)
					}
					mu.Unlock()
					done(outcome, reply)
				}
			}
			r.found = make(chan *Disk, scsiring.MaxPaths)
			r.boot(paths...)
			d := <-r.found
			hostile.Store(true)
			var held []reply
			for i := range 100 {
				held = append(held, write(d, 1), start(d, i, block.Request{Op: block.Flush}))
			}
			time.Sleep(time.Minute)
			hostile.Store(false)
			time.Sleep(time.Minute)
			for _, c := range held {
				if len(c) != 1 {
					t.Fatal("a request has not ended")
				}
			}
			r.must(<-write(d, 2))
		})
	}
}
