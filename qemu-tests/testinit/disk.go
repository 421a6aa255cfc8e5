package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Blocks that checkDisk writes: each says which it is and has a checksum.
const (
	blockSize  = 4096
	diskBlocks = 4096 // at most
)

// await opens a device once the kernel has found it.
func await(name string, flags int) (*os.File, error) {
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		f, err := os.OpenFile(name, flags, 0)
		if !errors.Is(err, os.ErrNotExist) || time.Now().After(end) {
			return f, err
		}
	}
}

// fill makes block n of a generation.
func fill(p []byte, n, generation uint64) {
	r := rand.New(rand.NewPCG(n, generation))
	for i := 16; i < len(p); i += 8 {
		binary.LittleEndian.PutUint64(p[i:], r.Uint64())
	}
	binary.LittleEndian.PutUint64(p, n)
	binary.LittleEndian.PutUint32(p[8:], uint32(generation))
	binary.LittleEndian.PutUint32(p[12:], crc32.ChecksumIEEE(p[16:]))
}

// aligned returns memory that the kernel hands to a disk without a copy.
func aligned(n int) ([]byte, error) {
	return syscall.Mmap(-1, 0, n, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
}

// checkDisk writes and reads the first disk at random, several requests at once,
// past the kernel's cache. Every block must hold what was written to it last.
func checkDisk() error { return checkDevice("/dev/vda") }

func checkNVMe() error { return checkDevice("/dev/nvme0n1") }

func checkDevice(name string) error {
	f, err := await(name, os.O_RDWR|syscall.O_DIRECT)
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	const workers = 4
	each := uint64(min(size/blockSize, diskBlocks)) / workers
	if each == 0 {
		return fmt.Errorf("the disk has %d bytes", size)
	}
	var wg sync.WaitGroup
	errs := make([]error, workers)
	for w := range uint64(workers) {
		wg.Go(func() { errs[w] = useBlocks(f, w*each, each) })
	}
	wg.Wait()
	return errors.Join(append(errs, f.Sync())...)
}

// useBlocks is the work on n blocks from first on.
func useBlocks(f *os.File, first, n uint64) error {
	b, err := newBlocks(f, first, n)
	for range 2 * n {
		if err == nil {
			err = b.use()
		}
	}
	return err
}

// blocks are blocks of a disk whose content is known.
type blocks struct {
	f          *os.File
	first      uint64
	generation []uint64 // 0: never written
	random     *rand.Rand
	got, want  []byte
}

func newBlocks(f *os.File, first, n uint64) (*blocks, error) {
	got, err := aligned(blockSize)
	return &blocks{
		f: f, first: first, generation: make([]uint64, n), random: rand.New(rand.NewPCG(first, n)),
		got: got, want: make([]byte, blockSize),
	}, err
}

// use checks a block, and writes it anew.
func (b *blocks) use() error {
	i := b.random.Uint64N(uint64(len(b.generation)))
	if err := b.check(i); err != nil {
		return err
	}
	b.generation[i]++
	fill(b.got, b.first+i, b.generation[i])
	_, err := b.f.WriteAt(b.got, int64((b.first+i)*blockSize))
	return err
}

// check compares a block with what was written to it last.
func (b *blocks) check(i uint64) error {
	if b.generation[i] == 0 {
		return nil
	}
	if _, err := b.f.ReadAt(b.got, int64((b.first+i)*blockSize)); err != nil {
		return err
	}
	fill(b.want, b.first+i, b.generation[i])
	if !bytes.Equal(b.got, b.want) {
		return fmt.Errorf("block %d begins with %x; what was written begins with %x", b.first+i, b.got[:16], b.want[:16])
	}
	return nil
}

// checkSerial reads the disks' serial numbers, which the test bundles give them.
func checkSerial() error {
	f, err := await("/dev/vda", os.O_RDONLY)
	if err != nil {
		return err
	}
	f.Close()
	p, err := os.ReadFile("/sys/block/vda/serial")
	if err == nil && strings.TrimRight(string(p), "\n\x00") != "RINGO-1" {
		err = fmt.Errorf("serial number %q", p)
	}
	return err
}
