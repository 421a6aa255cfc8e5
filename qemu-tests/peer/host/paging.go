package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"ringo/qemu-tests/peer"
)

const (
	swapDisk  = "/dev/nvme0n1"
	pageBytes = 4096
	cgroups   = "/sys/fs/cgroup"
	zswap     = "/sys/module/zswap/parameters/"
)

// page follows a guest's console to its end, and evicts the guest's pages when it says so. QEMU joins a
// cgroup only after its start, so that its own pages stay in RAM.
func page(p *peer.Paging, pid int, console io.Reader) (out, in peer.Paged, err error) {
	group := fmt.Sprintf("%s/%d", cgroups, pid)
	wanted, other, enabled := "pswp", "zswp", "N"
	if p.Zswap {
		wanted, other, enabled = other, wanted, "Y"
	}
	var before peer.Paged
	var said strings.Builder // printed at the end, so that the UART is in no figure
	defer func() { fmt.Print(said.String()) }()
	for lines := bufio.NewScanner(console); err == nil && lines.Scan(); {
		fmt.Fprintln(&said, lines.Text())
		switch lines.Text() {
		case p.Empty:
			err = errors.Join(os.Mkdir(group, 0o755), set(group+"/cgroup.procs", pid), set(zswap+"enabled", enabled))
		case p.Filled:
			if before, err = paged(wanted+"out", other+"out", peer.Paged{}); err == nil {
				err = evict(group)
			}
			if err == nil {
				out, err = paged(wanted+"out", other+"out", before)
			}
		case p.Touches:
			before, err = paged(wanted+"in", other+"in", peer.Paged{})
		case p.Touched:
			in, err = paged(wanted+"in", other+"in", before)
		}
	}
	return out, in, err
}

// startSwap swaps to the NVMe disk without readahead, and has zswap ready with LZ4.
var startSwap = sync.OnceValue(func() error {
	disk, err := os.OpenFile(swapDisk, os.O_RDWR, 0)
	for try := 0; err != nil && try < 100; try++ { // the driver finds it in the background
		time.Sleep(100 * time.Millisecond)
		disk, err = os.OpenFile(swapDisk, os.O_RDWR, 0)
	}
	if err != nil {
		return err
	}
	size, err := disk.Seek(0, io.SeekEnd)
	if err == nil {
		_, err = disk.WriteAt(swapHeader(size), 0)
	}
	return errors.Join(err, disk.Close(), swapOn(swapDisk),
		set("/proc/sys/vm/page-cluster", 0), set(zswap+"compressor", "lz4"), set(zswap+"zpool", "zsmalloc"),
		syscall.Mount("cgroup2", cgroups, "cgroup2", 0, ""), set(cgroups+"/cgroup.subtree_control", "+memory"))
})

// swapHeader is union swap_header of Linux' include/linux/swap.h.
func swapHeader(size int64) []byte {
	const magic = "SWAPSPACE2"
	h := make([]byte, pageBytes)
	binary.LittleEndian.PutUint32(h[1024:], 1)
	binary.LittleEndian.PutUint32(h[1028:], uint32(size/pageBytes-1))
	copy(h[pageBytes-len(magic):], magic)
	return h
}

// evict reclaims a cgroup's anonymous memory and swap cache, but for a rest that would take many passes.
func evict(group string) error {
	const rest = 256 << 10
	for range 100 {
		left, err := sum(group+"/memory.stat", `(?m)^(?:anon|swapcached) (\d+)`)
		if err != nil || left <= rest {
			return err
		}
		if err := set(group+"/memory.reclaim", min(left-rest/2, 4<<20)); errors.Is(err, syscall.EAGAIN) {
			time.Sleep(20 * time.Millisecond) // for writes to complete
		} else if err != nil {
			return err
		}
	}
	return errors.New("the guest's pages stay in RAM")
}

// paged returns two counters of /proc/vmstat and the busy time, less an earlier reading. A nanosecond is a tick.
func paged(wanted, other string, before peer.Paged) (peer.Paged, error) {
	pages, err1 := sum("/proc/vmstat", `(?m)^`+wanted+` (\d+)`)
	elsewhere, err2 := sum("/proc/vmstat", `(?m)^`+other+` (\d+)`)
	now, err3 := sum("/proc/timer_list", `now at (\d+)`)
	idle, err4 := sum("/proc/timer_list", `\.(?:idle|iowait)_sleeptime *: (\d+)`)
	return peer.Paged{Pages: pages - before.Pages, Elsewhere: elsewhere - before.Elsewhere, Ticks: now - idle - before.Ticks},
		errors.Join(err1, err2, err3, err4)
}

// sum adds up the numbers that a pattern finds in a file.
func sum(file, pattern string) (total uint64, err error) {
	text, err := os.ReadFile(file)
	found := regexp.MustCompile(pattern).FindAllSubmatch(text, -1)
	if err == nil && found == nil {
		err = fmt.Errorf("%s has no %s", file, pattern)
	}
	for _, m := range found {
		n, failure := strconv.ParseUint(string(m[1]), 10, 64)
		total, err = total+n, errors.Join(err, failure)
	}
	return total, err
}

func set(file string, value any) error { return os.WriteFile(file, fmt.Append(nil, value), 0) }
