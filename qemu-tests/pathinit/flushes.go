//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/pathspeed"
	"ringo/testkit/writeloads"
)

const (
	// marksExpire is longer than two of dm-integrity's bitmap_flush_interval.
	marksExpire = 25 * time.Second

	tracing    = "/sys/kernel/tracing"
	issueEvent = tracing + "/events/block/block_rq_issue"
)

// countFlushes counts what one disk under md's RAID 1 on dm-integrity has to make stable.
func countFlushes(o pathspeed.Options) error {
	name, err := createMirror(o, writeloads.VolumeSize)
	if err != nil {
		return err
	}
	f, err := pathspeed.Await(func() (*os.File, error) { return os.OpenFile("/dev/"+name, os.O_RDWR|unix.O_DIRECT, 0) })
	if err != nil {
		return err
	}
	defer f.Close()
	if err := traceFlushes("/dev/nvme0n1"); err != nil {
		return err
	}
	return pathspeed.CountFlushes(loadedVolume{f}, marksExpire, takeTraced)
}

// traceFlushes records the flushes and the requests with FUA that a disk gets. A disk's statistics do not count FUA.
func traceFlushes(disk string) error {
	var stat unix.Stat_t
	if err := errors.Join(unix.Stat(disk, &stat), unix.Mount("tracefs", tracing, "tracefs", 0, "")); err != nil {
		return err
	}
	const minorBits = 20 // of the kernel's own dev_t
	filter := fmt.Sprintf(`dev == %d && rwbs ~ "*F*"`, unix.Major(stat.Rdev)<<minorBits|unix.Minor(stat.Rdev))
	if err := os.WriteFile(issueEvent+"/filter", []byte(filter), 0); err != nil {
		return err
	}
	return os.WriteFile(issueEvent+"/enable", []byte("1"), 0)
}

// takeTraced counts the recorded requests, and forgets them.
func takeTraced() (uint64, error) {
	trace, err := os.ReadFile(tracing + "/trace")
	if err != nil {
		return 0, err
	}
	return uint64(bytes.Count(trace, []byte("block_rq_issue:"))), os.WriteFile(tracing+"/trace", nil, 0)
}

// loadedVolume implements writeloads.Volume.
type loadedVolume struct{ file *os.File }

func (v loadedVolume) WriteAt(data []byte, offset uint64) error {
	_, err := v.file.WriteAt(data, int64(offset))
	return err
}

func (v loadedVolume) Flush() error { return v.file.Sync() }

// NewBuffer returns whole pages, as O_DIRECT requires. Go aligns a block whose size is a power of two from 4 KiB on.
func (loadedVolume) NewBuffer(size uint64) []byte { return make([]byte, size) }
