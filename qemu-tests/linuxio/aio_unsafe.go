package linuxio

import (
	"fmt"
	"os"
	"syscall"
	"unsafe"
)

// Op is what a request does.
type Op uint16

// IOCB_CMD_PREAD and IOCB_CMD_PWRITE.
const (
	Read Op = iota
	Write
)

// iocb is struct iocb: a request.
type iocb struct {
	data   uint64
	_      [2]uint32 // key and flags
	opcode Op
	_      int16 // priority
	file   uint32
	buffer uint64
	length uint64
	offset int64
	_      [2]uint64
}

// ioEvent is struct io_event: a request that is done.
type ioEvent struct {
	data   uint64
	_      uint64 // the request's address
	result int64
	_      int64
}

// Queue has requests of one kind and size for a file.
type Queue struct {
	context uintptr
	size    int64
	all     []iocb
	free    []*iocb // the control blocks that are not in use
	events  []ioEvent
}

// NewQueue makes a queue with room for depth requests at once. Each has size bytes of buf, which
// is no memory of Go's.
func NewQueue(f *os.File, op Op, buf []byte, size, depth int) (*Queue, error) {
	q := &Queue{size: int64(size), all: make([]iocb, depth), events: make([]ioEvent, depth)}
	for i := range q.all {
		q.all[i] = iocb{
			data: uint64(i), opcode: op, file: uint32(f.Fd()), length: uint64(size),
			buffer: uint64(uintptr(unsafe.Pointer(&buf[i*size]))),
		}
		q.free = append(q.free, &q.all[i])
	}
	_, _, e := syscall.RawSyscall(syscall.SYS_IO_SETUP, uintptr(depth), uintptr(unsafe.Pointer(&q.context)), 0)
	if e != 0 {
		return nil, fmt.Errorf("io_setup: %w", e)
	}
	return q, nil
}

// Run carries out n requests, always depth of them at once.
func (q *Queue) Run(n, depth int, offset func() int64) error {
	for begun, ended := 0, 0; ended < n; {
		batch := min(depth-(begun-ended), n-begun)
		for _, c := range q.free[:batch] {
			c.offset = offset()
		}
		done, err := q.turn(batch)
		if err != nil {
			return err
		}
		begun += batch
		ended += done
	}
	return nil
}

// turn begins the first n of the free requests, waits until at least one is done, and
// says how many are. It calls the kernel without telling the Go runtime, which would
// have another thread look after this one.
func (q *Queue) turn(n int) (int, error) {
	if n > 0 {
		begun, _, e := syscall.RawSyscall(syscall.SYS_IO_SUBMIT, q.context, uintptr(n), uintptr(unsafe.Pointer(&q.free[0])))
		if e != 0 || int(begun) != n {
			return 0, fmt.Errorf("io_submit began %d of %d requests: %w", int(begun), n, e)
		}
		q.free = append(q.free[:0], q.free[n:]...)
	}
	done, _, e := syscall.RawSyscall6(syscall.SYS_IO_GETEVENTS, q.context, 1, uintptr(len(q.events)), uintptr(unsafe.Pointer(&q.events[0])), 0, 0)
	if e == syscall.EINTR {
		return 0, nil
	}
	if e != 0 {
		return 0, fmt.Errorf("io_getevents: %w", e)
	}
	for _, v := range q.events[:done] {
		if v.result != q.size {
			return 0, fmt.Errorf("a request of %d bytes gave %d", q.size, v.result)
		}
		q.free = append(q.free, &q.all[v.data])
	}
	return int(done), nil
}

// Close frees the kernel's part.
func (q *Queue) Close() { _, _, _ = syscall.RawSyscall(syscall.SYS_IO_DESTROY, q.context, 0, 0) }
