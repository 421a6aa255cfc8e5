package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"syscall"
	"time"

	"ringo/qemu-tests/linuxio"
)

// speedBlocks is the number of blocks that are read. They are written first,
// because a RAM disk copies nothing for a block that was never written.
const speedBlocks = 1024

// randomReads prepares reads of random blocks past the kernel's cache, and has measure make them.
// ringo.speed=DEPTH,READS says how many at once, and how many in all.
func randomReads(measure func(q *linuxio.Queue, reads, depth int, offset func() int64) error) error {
	depth, reads, err := speedOption()
	if err != nil {
		return err
	}
	f, err := await(speedDisk(), os.O_RDWR|syscall.O_DIRECT)
	if err != nil {
		return err
	}
	defer f.Close()
	buf, err := aligned(max(depth, 32) * blockSize)
	if err != nil {
		return err
	}
	for i := range buf {
		buf[i] = byte(i)
	}
	for at := int64(0); at < speedBlocks*blockSize; at += int64(len(buf)) {
		if _, err := f.WriteAt(buf, at); err != nil {
			return err
		}
	}
	q, err := linuxio.NewQueue(f, linuxio.Read, buf, blockSize, depth)
	if err != nil {
		return err
	}
	defer q.Close()
	r := rand.New(rand.NewPCG(1, 2))
	offset := func() int64 { return int64(r.Uint32()%speedBlocks) * blockSize }
	// The first reads are slower. They are the same at any depth, so that what a guest
	// takes without the others can be subtracted.
	if err := q.Run(500, 1, offset); err != nil {
		return err
	}
	return measure(q, reads, depth, offset)
}

func checkDiskSpeed() error { return randomReads(meanRead) }

func checkDiskLatency() error { return randomReads(readLatencies) }

// readLatencies reads in batches without end. For each batch it prints the
// median, the 99.9th percentile, the longest and the mean latency, in
// nanoseconds. It also prints "tick" ten times a second, so that a load can
// follow this machine's clock.
func readLatencies(q *linuxio.Queue, reads, depth int, offset func() int64) error {
	took, start := make([]time.Duration, 0, reads), time.Now()
	const period = 100 * time.Millisecond
	for tick := period; ; {
		took = took[:0]
		last := time.Since(start)
		first := last
		if err := q.Run(reads, depth, func() int64 {
			now := time.Since(start)
			took, last = append(took, now-last), now
			if now >= tick {
				fmt.Println("tick")
				tick, last = tick+period, time.Since(start)
			}
			return offset()
		}); err != nil {
			return err
		}
		slices.Sort(took)
		fmt.Printf("latency %d %d %d %d\n", took[reads/2], took[reads*999/1000], took[reads-1], (last-first)/time.Duration(reads))
	}
}

func meanRead(q *linuxio.Queue, reads, depth int, offset func() int64) error {
	idle, err := linuxio.IdleTime()
	if err != nil {
		return err
	}
	start := tsc()
	if err := q.Run(reads, depth, offset); err != nil {
		return err
	}
	took := tsc() - start
	after, err := linuxio.IdleTime()
	speedRow(fmt.Sprintf("disk-read-%d", depth), took, reads)
	speedRow(fmt.Sprintf("disk-busy-%d", depth), took-(after-idle), reads)
	return err
}
