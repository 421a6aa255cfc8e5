package ahci

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/storage/block"
)

// diary is a Watcher that notes what it is told.
type diary struct {
	mu     sync.Mutex
	events []string
	disk   *Disk // the last one that has arrived
}

func (w *diary) note(event string, d *Disk) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.events = append(w.events, event)
	if d != nil {
		w.disk = d
	}
}

func (w *diary) Arrived(d *Disk)   { w.note("arrived "+d.Info().Serial, d) }
func (w *diary) Left(d *Disk)      { w.note("left "+d.Info().Serial, nil) }
func (w *diary) Problem(err error) { w.note(err.Error(), nil) }

// after lets time pass, and returns the events since its last call.
func (w *diary) after(d time.Duration) []string {
	time.Sleep(d)
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	events := w.events
	w.events = nil
	return events
}

// watched runs a test in simulated time on an adapter that is watched. prepare may be nil.
func watched(t *testing.T, name string, prepare func(*fake), test func(*testing.T, *fake, *diary)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			f, w := newFake(true, false), &diary{}
			if prepare != nil {
				prepare(f)
			}
			if disks, _ := f.open(t); len(disks) > 0 {
				w.disk = disks[0]
			}
			f.adapter.Watch(w)
			test(t, f, w)
		})
	})
}

// pull takes the disk out, and insert puts one in that spins up for a time.
func (f *fake) pull() { f.event(func() { f.cable = 0 }, errorPhyChanged) }

func (f *fake) insert(serial string, spinUp time.Duration) {
	f.event(func() { f.cable, f.serial, f.ready = 0x123, serial, time.Now().Add(spinUp) }, errorExchanged|errorPhyChanged)
}

func (f *fake) event(change func(), bits uint32) {
	f.change(func() {
		change()
		f.linkEvent(bits)
	})
	f.f.Interrupt(0)
}

func empty(f *fake) { f.cable = 0 }

func TestDisksComeAndGo(t *testing.T) {
	pcitest.Confine(t)
	for name, prepare := range map[string]func(*fake){
		"empty at boot": empty,
		"staggered spin-up": func(f *fake) {
			empty(f)
			f.set(regCAP, f.get(regCAP)|capStagger)
			f.set(at+regCMD, 0)
		},
	} {
		watched(t, name, prepare, func(t *testing.T, f *fake, w *diary) {
			var last *Disk
			var blocks int
			for i := range 100 {
				serial := fmt.Sprintf("%d%[1]d", i%10)
				f.insert(serial, 8*time.Second)
				require.Equal(t, []string{"arrived " + serial}, w.after(10*time.Second))
				d := w.disk
				if last != nil {
					require.ErrorIs(t, block.WriteAt(last, make([]byte, 512), 0), block.ErrGone)
				}
				require.NoError(t, block.WriteAt(d, make([]byte, 512), 0))

				f.change(func() { f.stalls = true })
				failed := make(chan error)
				go func() { failed <- block.WriteAt(d, make([]byte, 512), 0) }()
				synctest.Wait()
				begin := time.Now()
				f.pull()
				require.ErrorIs(t, <-failed, block.ErrGone)
				require.Less(t, time.Since(begin), 100*time.Millisecond)
				f.change(func() {
					require.Zero(t, f.get(at+regCMD)&cmdRuns, "before the request's memory is used again")
					f.stalls = false
				})
				require.Equal(t, []string{"left " + serial}, w.after(5*time.Second))
				if i == 0 {
					blocks = f.m.Mem.Blocks() // the ports' own
				}
				require.Equal(t, blocks, f.m.Mem.Blocks())
				require.Zero(t, f.m.Mem.Behind())
				last = d
			}
		})
	}
}

// TestDiskThatMayHaveLostPowerIsANewOne: a flush must not succeed on the old disk, however short the event was.
func TestDiskThatMayHaveLostPowerIsANewOne(t *testing.T) {
	comesBack := func(f *fake) { f.insert(f.serial, 0) }
	for name, event := range map[string]func(*fake, *Disk){
		"COMINIT":       func(f *fake, _ *Disk) { f.event(func() {}, errorExchanged) },
		"PhyRdy change": func(f *fake, _ *Disk) { f.event(func() {}, errorPhyChanged) },
		"while the port waits for a reset": func(f *fake, _ *Disk) {
			f.event(func() { f.raise(1 << 27) }, 0)
			synctest.Wait()
			comesBack(f)
			time.Sleep(5 * time.Second)
		},
		"while the disk gets ready after a reset": func(f *fake, d *Disk) {
			f.change(func() { f.ready = time.Now().Add(3 * time.Second) })
			time.AfterFunc(time.Second, func() { comesBack(f) })
			_ = d.Reset()
		},
	} {
		watched(t, name, nil, func(t *testing.T, f *fake, w *diary) {
			old := w.disk
			require.NoError(t, block.WriteAt(old, make([]byte, 512), 0))
			begin := time.Now()
			event(f, old)
			require.ErrorIs(t, block.Sync(old), block.ErrGone)
			require.Less(t, time.Since(begin), 10*time.Second)
			require.Equal(t, []string{"left 1234", "arrived 1234"}, w.after(5*time.Second))
			require.NoError(t, block.Sync(w.disk))
			require.ErrorIs(t, block.Sync(old), block.ErrGone)
		})
	}
	watched(t, "but not after the driver's own reset", nil, func(t *testing.T, _ *fake, w *diary) {
		require.NoError(t, w.disk.Reset())
		require.Empty(t, w.after(time.Minute))
		require.NoError(t, block.Sync(w.disk))
	})
}

func TestContactsBounce(t *testing.T) {
	watched(t, "one arrival", empty, func(t *testing.T, f *fake, w *diary) {
		for range 5 {
			f.insert("11", 0)
			time.Sleep(100 * time.Millisecond)
			f.pull()
			time.Sleep(100 * time.Millisecond)
		}
		f.insert("11", 0)
		require.Equal(t, []string{"arrived 11"}, w.after(time.Minute))
	})
}

func TestUnusableDiskIsReplaced(t *testing.T) {
	watched(t, "dead at boot", func(f *fake) { f.ready = time.Now().Add(24 * time.Hour) }, func(t *testing.T, f *fake, w *diary) {
		events := w.after(time.Hour)
		require.Len(t, events, 1)
		require.Contains(t, events[0], "port 1: the disk does not answer")
		f.pull()
		f.insert("22", 0)
		require.Equal(t, []string{"arrived 22"}, w.after(5*time.Second))
	})
	watched(t, "closed while a disk spins up", empty, func(t *testing.T, f *fake, w *diary) {
		f.insert("33", time.Hour)
		w.after(5 * time.Second)
		begin := time.Now()
		require.NoError(t, f.close())
		require.Less(t, time.Since(begin), time.Second)
	})
}

func TestAdapterIsLost(t *testing.T) {
	for name, lose := range map[string]func(*fake){
		"pulled": func(f *fake) { f.m.Unplug(pci.Address{Device: 5}) },
		"reset":  func(f *fake) { f.f.ResetItself() },
	} {
		watched(t, name, nil, func(t *testing.T, f *fake, w *diary) {
			f.change(func() { f.stalls = true })
			lose(f)
			require.ErrorIs(t, block.Sync(w.disk), block.ErrGone)
			<-f.adapter.Lost()
			require.Equal(t, []string{"left 1234"}, w.after(time.Minute))
		})
	}
}

func TestLocateLED(t *testing.T) {
	const buffer = 0x580
	watched(t, "without", nil, func(t *testing.T, f *fake, _ *diary) {
		require.ErrorIs(t, f.adapter.Locate(1, true), pci.ErrAbsent)
	})
	watched(t, "with", func(f *fake) {
		f.set(regCAP, f.get(regCAP)|1<<6)
		f.set(0x1c, buffer/4<<16|2)
		f.set(0x20, 1<<16)
	}, func(t *testing.T, f *fake, _ *diary) {
		require.NoError(t, f.adapter.Locate(1, true))
		require.Equal(t, []byte{0, 4, 0, 0, 1, 0, 8, 0}, f.regs[buffer:buffer+8])
		require.Error(t, f.adapter.Locate(1, false), "the first message is not sent yet")
		f.change(func() { f.set(0x20, 1<<16) })
		require.NoError(t, f.adapter.Locate(1, false))
		require.Equal(t, []byte{0, 4, 0, 0, 1, 0, 0, 0}, f.regs[buffer:buffer+8])
	})
}

// The disk is pulled twice, at each moment of a flush, of a reset, and of the probe after its first return.
func TestPulledAtAnyMoment(t *testing.T) {
	const spinUp = 2 * time.Second
	moments := []time.Duration{0, 5 * time.Millisecond, 20500 * time.Microsecond, 30 * time.Millisecond, 400 * time.Millisecond, 600 * time.Millisecond, 1500 * time.Millisecond, 3 * time.Second}
	for _, resets := range []bool{false, true} {
		for _, pulled := range moments {
			for _, away := range []time.Duration{0, 100 * time.Millisecond, 2 * time.Second} {
				watched(t, fmt.Sprint(resets, pulled, away), nil, func(t *testing.T, f *fake, w *diary) {
					old, flushed := w.disk, make(chan error, 1)
					f.change(func() { f.stalls, f.ready = true, time.Now().Add(spinUp) })
					go func() { flushed <- block.Sync(old) }()
					synctest.Wait()
					if resets {
						go func() { _ = old.Reset() }()
					}
					for range 2 {
						time.Sleep(pulled)
						f.pull()
						time.Sleep(away)
						f.change(func() { f.stalls = false })
						f.insert(f.serial, spinUp)
					}
					events := w.after(30 * time.Second)
					require.Len(t, flushed, 1)
					require.ErrorIs(t, <-flushed, block.ErrGone)
					require.Equal(t, "left 1234", events[0])
					require.Equal(t, "arrived 1234", events[len(events)-1])
					require.NoError(t, block.Sync(w.disk))
				})
			}
		}
	}
}
