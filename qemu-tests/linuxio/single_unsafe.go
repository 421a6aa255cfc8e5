package linuxio

import (
	"fmt"
	"os"
	"syscall"
	"unsafe"
)

// Single is a queue for one request at a time, by pread or pwrite, on a 64-bit system.
type Single struct {
	File   *os.File
	Op     Op
	Buffer []byte
}

// Run carries out n requests. Like Queue it does not tell the Go runtime of its system calls.
func (s Single) Run(n, _ int, offset func() int64) error {
	call, file := uintptr(syscall.SYS_PREAD64), s.File.Fd()
	if s.Op == Write {
		call = syscall.SYS_PWRITE64
	}
	for range n {
		done, _, e := syscall.RawSyscall6(call, file, uintptr(unsafe.Pointer(&s.Buffer[0])), uintptr(len(s.Buffer)), uintptr(offset()), 0, 0)
		if e != 0 || int(done) != len(s.Buffer) {
			return fmt.Errorf("a request of %d bytes gave %d: %w", len(s.Buffer), int(done), e)
		}
	}
	return nil
}

// Close does nothing.
func (Single) Close() {}
