package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"ringo/qemu-tests/modules"
)

// The guest of checkBalloon has 256 MiB, and bursts to more than its balloon leaves it.
const balloonWanted, balloonBurst = 32 << 20, 170 << 20

// checkBalloon fills the page cache from the disk and waits until the node inflates the balloon.
// Then it needs the memory itself.
func checkBalloon() error {
	if err := modules.LoadOne(modules.Dir, modules.Balloon); err != nil {
		return err
	}
	time.Sleep(3 * time.Second) // the node takes note of the driver
	disk, err := await("/dev/vda", os.O_RDONLY)
	if err != nil {
		return err
	}
	defer disk.Close() // which drops the cache
	if _, err := io.Copy(io.Discard, disk); err != nil {
		return err
	}
	for ballooned() < balloonWanted {
		time.Sleep(time.Second)
	}
	fmt.Printf("RINGO-STEP %d MiB are ballooned.\n", ballooned()>>20)
	s := &stamps{generation: make([]uint32, balloonBurst/stampPage), staged: make([]byte, stampRun*stampPage)}
	if s.memory, err = aligned(balloonBurst); err != nil {
		return err
	}
	if err := errors.Join(s.round(len(s.generation)), s.verify(0, len(s.generation))); err != nil {
		return err
	}
	if deflated, kills := vmstat("balloon_deflate"), vmstat("oom_kill"); deflated == 0 || kills != 0 {
		return fmt.Errorf("%d pages were deflated and %d processes killed", deflated, kills)
	}
	return nil
}

func ballooned() int { return (vmstat("balloon_inflate") - vmstat("balloon_deflate")) * stampPage }

// vmstat is one of the kernel's counters.
func vmstat(name string) (n int) {
	text, _ := os.ReadFile("/proc/vmstat")
	_, rest, _ := strings.Cut(string(text), "\n"+name+" ")
	_, _ = fmt.Sscan(rest, &n) // 0 if there is none
	return n
}
