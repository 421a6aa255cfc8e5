package sgproxy

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"

	"ringo/internal/scsiring"
)

// descriptorsPerPath gives a path 64 commands in each queue.
const descriptorsPerPath = 4

// path is a SCSI generic device, as one worker has it open.
type path struct {
	scsiring.PathInfo
	dir         string // of the SCSI device in sysfs
	descriptors []*descriptor
	minTimeout  uint32 // milliseconds
	removed     bool
}

type descriptor struct {
	path     *path
	fd       int
	commands int
}

func (p *path) online() bool { return attribute(p.dir, "state") == "running" }

// driverTimeout returns the timeout that an adapter's driver has set for a
// device, in milliseconds. It returns 0 if the driver has kept the default of
// sd. RAID drivers raise the timeout to as much as 240 s, because an earlier
// abort resets their controllers.
func driverTimeout(dir string) uint32 {
	const sdTimeout = 30
	if seconds, _ := strconv.ParseUint(attribute(dir, "timeout"), 10, 16); seconds > sdTimeout {
		return uint32(seconds) * 1000
	}
	return 0
}

// worker serves one queue.
type worker struct {
	*function
	epoll  int
	rescan func()

	mu          sync.Mutex // held unless the worker waits
	paths       map[uint32]*path
	descriptors map[int32]*descriptor
	ports       []scsiring.PathInfo // of the adapters
	completed   bool                // since the last doorbell
}

func newWorker(f *function) (*worker, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	w := &worker{function: f, epoll: epoll, paths: map[uint32]*path{}, descriptors: map[int32]*descriptor{}}
	return w, w.watch(f.uio)
}

// watch is edge-triggered: a removed device stays readable until its last command has ended, and
// the count of interrupts then need not be read.
func (w *worker) watch(fd int) error {
	return unix.EpollCtl(w.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET, Fd: int32(fd)})
}

// add opens a device for a path.
func (w *worker) add(info scsiring.PathInfo, dir, device string) (err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := &path{PathInfo: info, dir: dir, minTimeout: driverTimeout(dir)}
	w.paths[p.ID] = p
	for range descriptorsPerPath {
		d := &descriptor{path: p}
		if d.fd, err = unix.Open(device, unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0); err != nil {
			return err
		}
		p.descriptors, w.descriptors[int32(d.fd)] = append(p.descriptors, d), d
		if err := w.watch(d.fd); err != nil {
			return err
		}
	}
	p.MaxTransfer, err = maxTransfer(p.descriptors[0].fd)
	return err
}

// remove ends a path. A descriptor stays open for as long as the adapter may use its buffers.
func (w *worker) remove(id uint32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.paths[id]; p != nil {
		delete(w.paths, id)
		p.removed = true
		for _, d := range p.descriptors {
			w.closeIfDone(d)
		}
	}
}

func (w *worker) closeIfDone(d *descriptor) {
	if d.path.removed && d.commands == 0 {
		delete(w.descriptors, int32(d.fd))
		_ = unix.Close(d.fd)
	}
}

// run serves the queue for ever. After an interrupt it submits first, and acknowledges afterwards.
func (w *worker) run() error {
	runtime.LockOSThread()
	if err := w.start(); err != nil {
		return err
	}
	events := make([]unix.EpollEvent, 64)
	for n := 0; ; {
		interrupted := false
		w.mu.Lock()
		for _, e := range events[:n] {
			if d := w.descriptors[e.Fd]; d != nil {
				w.collect(d)
			} else if int(e.Fd) == w.uio {
				interrupted = true
			}
		}
		for more := true; more; more = !w.Sleep() {
			w.Wake()
			for slot, ok := w.Next(); ok; slot, ok = w.Next() {
				w.submit(slot)
			}
			if interrupted {
				w.write(scsiring.RegDoorbell, scsiring.DoorbellAcknowledge)
				if err := w.unmask(); err != nil {
					return fmt.Errorf("SCSI queue: %w", err)
				}
			} else if w.completed {
				w.write(scsiring.RegDoorbell, 0)
			}
			interrupted, w.completed = false, false
		}
		w.mu.Unlock()

		var err error
		if n, err = unix.EpollWait(w.epoll, events, -1); errors.Is(err, unix.EINTR) {
			n = 0
		} else if err != nil {
			return fmt.Errorf("SCSI queue: %w", err)
		}
		w.Wake()
	}
}

func (w *worker) submit(slot int) {
	request, data, reply := w.Slot(slot)
	*reply = scsiring.Reply{}
	switch p := w.paths[request.Path]; {
	case request.Op == scsiring.OpList:
		reply.Residual = w.list(data)
	case request.Op == scsiring.OpRescan:
		go w.answerRescan(slot)
		return
	case p == nil:
		reply.Outcome = scsiring.NoPath
	case request.Op == scsiring.OpReset: // Linux holds the adapter's other commands meanwhile
		if errno, ok := errors.AsType[unix.Errno](unix.IoctlSetPointerInt(p.descriptors[0].fd, sgReset, sgResetLUN|sgResetNoEscalate)); ok {
			reply.Outcome, reply.Detail = refusal(errno), uint8(errno)
		}
	case request.Op <= scsiring.OpDataOut:
		h := newHeader(slot, request, data, reply)
		h.timeout = max(h.timeout, p.minTimeout)
		errno := p.send(&h)
		if errno == 0 {
			return
		}
		reply.Outcome, reply.Detail = refusal(errno), uint8(errno)
	default:
		reply.Outcome = scsiring.Failed
	}
	w.complete(slot)
}

// answerRescan rescans, and then completes the request in slot. It runs in its
// own goroutine, because a scan waits for the targets.
func (w *worker) answerRescan(slot int) {
	w.rescan()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.Complete(slot)
	w.write(scsiring.RegDoorbell, 0)
}

func (p *path) send(h *sgHeader) unix.Errno {
	for _, d := range p.descriptors {
		if d.commands < sgMaxQueue {
			errno := h.transfer(unix.SYS_WRITE, d.fd)
			if errno == 0 {
				d.commands++
			}
			return errno
		}
	}
	return unix.EBUSY
}

// collect completes the commands of a descriptor that have ended.
func (w *worker) collect(d *descriptor) {
	for d.commands > 0 {
		h := sgHeader{interfaceID: 'S', direction: sgTransferNone}
		if h.transfer(unix.SYS_READ, d.fd) != 0 {
			return
		}
		d.commands--
		request, _, reply := w.Slot(int(h.packID))
		reply.Outcome, reply.Detail = h.outcome(d.path.online), uint8(h.hostStatus)
		reply.Status, reply.SenseLength = h.status, h.senseLength
		reply.Residual = min(uint32(max(h.residual, 0)), request.Length)
		w.complete(int(h.packID))
		w.closeIfDone(d)
	}
}

func (w *worker) complete(slot int) {
	w.Complete(slot)
	w.completed = true
}

func (w *worker) setPorts(ports []scsiring.PathInfo) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ports = ports
}

// list describes the ports and the paths in data, and returns how many bytes are left.
func (w *worker) list(data []byte) uint32 {
	all := slices.Clone(w.ports)
	for _, id := range slices.Sorted(maps.Keys(w.paths)) { // if not all fit, the same ones do each time
		all = append(all, w.paths[id].PathInfo)
	}
	for _, p := range all {
		n, err := binary.Encode(data, binary.LittleEndian, &p)
		if err != nil {
			break
		}
		data = data[n:]
	}
	return uint32(len(data))
}
