package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"syscall"
	"time"
)

const (
	// The blocks of checkDurable lie far enough apart to be in extents of their own.
	durableSlots  = 16
	durableStride = 512 << 10
)

// durable is a disk on which block number n lies in slot n mod durableSlots.
type durable struct {
	f         *os.File
	last      uint64
	runs      [durableSlots]uint64 // the start of the guest that wrote each slot
	got, want []byte
}

func openDurable() (d *durable, err error) {
	d = &durable{want: make([]byte, blockSize)}
	if d.got, err = aligned(blockSize); err == nil {
		d.f, err = await("/dev/vda", os.O_RDWR|syscall.O_DIRECT)
	}
	return d, err
}

// checkDurable writes and flushes numbered blocks until a line is typed. It
// resumes where an earlier boot stopped. It prints the number that it has
// found, and each number that it has flushed. A block records which boot wrote
// it, so a late write from an earlier boot is noticed.
func checkDurable() error {
	d, err := openDurable()
	if err != nil {
		return err
	}
	defer d.f.Close()
	if err := d.recover(); err != nil {
		return err
	}
	fmt.Printf("RINGO-RESUMED %d.\n", d.last)
	typed := make(chan struct{})
	go func() {
		_, _ = io.ReadFull(os.Stdin, make([]byte, 1))
		close(typed)
	}()
	run := slices.Max(d.runs[:]) + 1
	for printed := time.Now(); ; {
		select {
		case <-typed:
			return d.checkAll()
		case <-time.After(5 * time.Millisecond):
		}
		for _, slot := range []uint64{(d.last + 1) % durableSlots, rand.Uint64N(durableSlots)} {
			if err := d.check(slot); err != nil {
				return err
			}
		}
		if err := d.write(run); err != nil {
			return err
		}
		if time.Since(printed) > 500*time.Millisecond {
			printed = time.Now()
			fmt.Printf("RINGO-STEP %d.\n", d.last)
		}
	}
}

func (d *durable) recover() error {
	for slot := range uint64(durableSlots) {
		if _, err := d.f.ReadAt(d.got, int64(slot*durableStride)); err != nil {
			return err
		}
		d.last, d.runs[slot] = max(d.last, binary.LittleEndian.Uint64(d.got)), uint64(binary.LittleEndian.Uint32(d.got[8:]))
	}
	return d.checkAll()
}

func (d *durable) checkAll() error {
	for slot := range uint64(durableSlots) {
		if err := d.check(slot); err != nil {
			return err
		}
	}
	return nil
}

// check compares a slot with the last block that was written to it.
func (d *durable) check(slot uint64) error {
	if _, err := d.f.ReadAt(d.got, int64(slot*durableStride)); err != nil {
		return err
	}
	clear(d.want)
	if behind := (d.last + durableSlots - slot) % durableSlots; behind < d.last {
		fill(d.want, d.last-behind, d.runs[slot])
	}
	if !bytes.Equal(d.got, d.want) {
		return fmt.Errorf("after block %d, slot %d begins with %x instead of %x", d.last, slot, d.got[:16], d.want[:16])
	}
	return nil
}

func (d *durable) write(run uint64) error {
	d.last++
	slot := d.last % durableSlots
	d.runs[slot] = run
	fill(d.got, d.last, run)
	if _, err := d.f.WriteAt(d.got, int64(slot*durableStride)); err != nil {
		return err
	}
	return d.f.Sync()
}
