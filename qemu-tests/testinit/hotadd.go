package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
)

// What the runner adds and then takes back at least, in KiB.
const hotAdded, hotRemoved = 320 << 10, 128 << 10

// checkHotAdd waits for more memory, fills more than the guest had at boot, and verifies that once a
// line is typed. Then it frees it, waits for the memory to shrink, and ends at another line.
func checkHotAdd() error {
	const page = 4096
	boot, err := meminfo("MemTotal:")
	if err != nil {
		return err
	}
	if err := awaitTotal("small", func(kib int) bool { return kib >= boot+hotAdded }); err != nil {
		return err
	}
	buf, err := syscall.Mmap(-1, 0, (boot+hotRemoved)<<10&^(page-1), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return err
	}
	for off := 0; off < len(buf); off += page {
		binary.LittleEndian.PutUint64(buf[off:], ^uint64(off))
	}
	fmt.Printf("RINGO-HOT-ADD filled %d kB\n", len(buf)>>10)
	lines := bufio.NewReader(os.Stdin)
	_, err = lines.ReadString('\n')
	for off := 0; off < len(buf) && err == nil; off += page {
		if got := binary.LittleEndian.Uint64(buf[off:]); got != ^uint64(off) {
			err = fmt.Errorf("byte %d of %d holds %#x", off, len(buf), got)
		}
	}
	if err = errors.Join(err, syscall.Munmap(buf)); err != nil {
		return err
	}
	if err := awaitTotal("freed", func(kib int) bool { return kib <= boot+hotAdded-hotRemoved }); err != nil {
		return err
	}
	fmt.Println("RINGO-HOT-ADD shrunk")
	_, err = lines.ReadString('\n')
	return err
}

// awaitTotal tells its phase and the size of memory again and again, until that is as wanted.
func awaitTotal(phase string, wanted func(kib int) bool) error {
	for {
		kib, err := meminfo("MemTotal:")
		if err != nil || wanted(kib) {
			return err
		}
		fmt.Printf("RINGO-HOT-ADD %s %d kB\n", phase, kib)
		time.Sleep(time.Second)
	}
}
