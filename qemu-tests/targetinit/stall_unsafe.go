//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// stalls holds the files whose writes are blocked inside the kernel. To block
// them, this process starts a write whose data lies in a page that userfaultfd
// withholds. That write holds the lock of the file's inode while it waits.
type stalls map[string]func() error

func (s *stalls) begin(path string) error {
	const api, register, missingPages = 0xc018aa3f, 0xc020aa00, 1
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	info, statErr := f.Stat()
	page, mapErr := unix.Mmap(-1, 0, 4096, unix.PROT_READ, unix.MAP_ANON|unix.MAP_PRIVATE)
	faults, _, errno := unix.Syscall(unix.SYS_USERFAULTFD, unix.O_CLOEXEC, 0, 0)
	if err := errors.Join(statErr, mapErr); err != nil || errno != 0 {
		return errors.Join(err, errno, f.Close())
	}
	for _, call := range [][5]uint64{{api, 0xaa}, {register, uint64(uintptr(unsafe.Pointer(&page[0]))), 4096, missingPages}} {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, faults, uintptr(call[0]), uintptr(unsafe.Pointer(&call[1]))); errno != 0 {
			return fmt.Errorf("userfaultfd: %w", errno)
		}
	}
	written := make(chan error)
	go func() {
		_, err := f.WriteAt(page[:1], info.Size()-1)
		written <- errors.Join(err, f.Close(), unix.Munmap(page))
	}()
	if *s == nil {
		*s = stalls{}
	}
	(*s)[path] = func() error { return errors.Join(unix.Close(int(faults)), <-written) }
	for {
		if _, err := unix.Read(int(faults), make([]byte, 32)); err != unix.EINTR {
			return err
		}
	}
}

func (s *stalls) end(path string) error {
	release := (*s)[path]
	delete(*s, path)
	if release == nil {
		return nil
	}
	return release()
}
