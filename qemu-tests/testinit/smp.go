package main

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// onTwoCPUs runs each function on a thread that is bound to a CPU of its own. The second must return
// once done is set.
func onTwoCPUs(first func() error, second func(done *atomic.Bool) error) error {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var done atomic.Bool
	results := make(chan error)
	for cpu, f := range []func() error{first, func() error { return second(&done) }} {
		go func() {
			runtime.LockOSThread() // the thread ends with the goroutine
			var set unix.CPUSet
			set.Set(cpu)
			err := unix.SchedSetaffinity(0, &set)
			if err == nil {
				err = f()
			}
			done.Store(true)
			results <- err
		}()
	}
	return errors.Join(<-results, <-results)
}

// checkShootdown maps two pages in turn at one address, which the other CPU keeps in its TLB.
func checkShootdown() error {
	const rounds, size = 300, 4096
	fd, err := unix.MemfdCreate("pages", 0)
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), "pages")
	defer f.Close()
	if _, err := f.WriteAt([]byte{1, 0, 0, 0}, size); err != nil {
		return err
	}
	at, err := unix.MmapPtr(fd, 0, nil, size, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return err
	}
	var mapped, seen atomic.Uint32
	err = onTwoCPUs(func() error {
		for round := uint32(1); round <= rounds; round++ {
			if _, err := unix.MmapPtr(fd, int64(round%2)*size, at, size, unix.PROT_READ, unix.MAP_SHARED|unix.MAP_FIXED); err != nil {
				return err
			}
			for mapped.Store(round); seen.Load() < round; {
			}
		}
		return nil
	}, func(done *atomic.Bool) error {
		for !done.Load() {
			round := mapped.Load()
			page := atomic.LoadUint32((*uint32)(at))
			if round != seen.Load() {
				if page != round%2 {
					seen.Store(rounds)
					return fmt.Errorf("in round %d the other CPU still reads the old page", round)
				}
				seen.Store(round)
			}
		}
		return nil
	})
	_, wakeErr := wakeUps(rounds)
	return errors.Join(err, wakeErr)
}

// medianTicks returns what a round takes. A mean would count the emulator's turns: it may stay with one CPU
// for milliseconds.
func medianTicks(rounds int, round func() error) (uint64, error) {
	ticks := make([]uint64, rounds)
	for i := range ticks {
		start := tsc()
		if err := round(); err != nil {
			return 0, err
		}
		ticks[i] = tsc() - start
	}
	slices.Sort(ticks)
	return ticks[rounds/2], nil
}

// wakeUps returns the ticks of a round trip between two threads that sleep on different CPUs.
func wakeUps(rounds int) (ticks uint64, err error) {
	var there, back [2]int
	if err := errors.Join(unix.Pipe(there[:]), unix.Pipe(back[:])); err != nil {
		return 0, err
	}
	b := [2][]byte{{0}, {0}}
	pass := func(call func(int, []byte) (int, error), fd, side int) (err error) {
		for err = unix.EINTR; err == unix.EINTR; {
			_, err = call(fd, b[side])
		}
		return err
	}
	err = onTwoCPUs(func() (err error) {
		defer unix.Close(there[1])
		ticks, err = medianTicks(rounds, func() error { return errors.Join(pass(unix.Write, there[1], 0), pass(unix.Read, back[0], 0)) })
		return err
	}, func(*atomic.Bool) error {
		defer unix.Close(back[1])
		_, err := medianTicks(rounds, func() error { return errors.Join(pass(unix.Read, there[0], 1), pass(unix.Write, back[1], 1)) })
		return err
	})
	return ticks, err
}

// shootdowns returns the ticks of a change of a page's protection while the other CPU computes.
func shootdowns(rounds int) (ticks uint64, err error) {
	// Without guard pages, Linux would merge and split the mapping with whatever lies beside it in this run.
	guarded, err := unix.Mmap(-1, 0, 3*4096, unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		return 0, err
	}
	page := guarded[4096 : 2*4096]
	if err := unix.Mprotect(page, unix.PROT_READ|unix.PROT_WRITE); err != nil {
		return 0, err
	}
	var busy atomic.Bool
	err = onTwoCPUs(func() (err error) {
		for !busy.Load() {
			pause()
		}
		ticks, err = medianTicks(rounds, func() error {
			page[0]++
			return errors.Join(unix.Mprotect(page, unix.PROT_READ), unix.Mprotect(page, unix.PROT_READ|unix.PROT_WRITE))
		})
		return err
	}, func(done *atomic.Bool) error {
		for busy.Store(true); !done.Load(); {
			pause()
		}
		return nil
	})
	return ticks, err
}

// pause also has an emulator that runs one CPU at a time go on with the next.
func pause()

func checkSMPSpeed() error {
	wake, wakeErr := wakeUps(41)
	fmt.Printf("bench smp wake-up %x.\n", wake)
	flush, flushErr := shootdowns(41)
	fmt.Printf("bench smp shootdown %x.\n", flush)
	return errors.Join(wakeErr, flushErr)
}
