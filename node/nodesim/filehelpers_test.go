package nodesim

import (
	"bytes"
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/boot/driverpack"
	"ringo/control/backup/files"
	"ringo/internal/fileproto"
	"ringo/internal/wait"
	"ringo/node/filevm"
	"ringo/node/nodetest"
	"ringo/storage/block"
)

const (
	// mostHelpers is the limit that the manual promises.
	mostHelpers = 4
	helperBoot  = 3 * time.Second
	helperStop  = time.Second
	// helperRead is how much a helper reads at once, and helperPause how long it rests then.
	helperRead  = 64 << 10
	helperPause = 200 * time.Millisecond
)

// fileHelpers starts the helper VMs of one boot. They are real VMs with their real memory, but their guest only waits.
// A goroutine plays its Linux: it writes to the first disk, and serves the rest of that as the only file.
type fileHelpers struct {
	*filevm.Starter
	machine *machine
	running atomic.Int32
	last    atomic.Pointer[fileHelper]
}

func newFileHelpers(m *machine, b *boot) *fileHelpers {
	starter := *b.node.FileVMs
	starter.Pack = sync.OnceValues(func() (*driverpack.Pack, error) {
		pack, err := driverpack.Write(driverpack.Description{}, nil, nodetest.Kernel(m.w.t, "talk"), []byte("unused"), []byte("unused"))
		if err != nil {
			return nil, err
		}
		return driverpack.Parse(pack)
	})
	return &fileHelpers{Starter: &starter, machine: m}
}

// Start implements files.Starter.
func (h *fileHelpers) Start(disks []filevm.Disk) (files.Helper, error) {
	vm, err := h.Starter.Start(disks)
	if err != nil {
		return nil, err
	}
	if n := h.running.Add(1); n > mostHelpers {
		h.machine.w.failf("%s has %d helper VMs", h.machine.name, n)
	}
	v := &fileHelper{all: h, vm: vm, disk: disks[0], mounted: make(chan struct{})}
	v.life, v.crash = context.WithCancelCause(vm.Life())
	h.last.Store(v)
	go v.mount()
	return v, nil
}

type fileHelper struct {
	all     *fileHelpers
	vm      *filevm.VM
	disk    block.Disk
	life    context.Context
	crash   context.CancelCauseFunc
	mounted chan struct{}
}

// mount reads and replays a journal in the first sector. As Linux, it goes on if that fails.
func (v *fileHelper) mount() {
	if wait.Sleep(v.life, helperBoot) {
		_ = block.ReadAt(v.disk, make([]byte, blockSize), 0)
		_ = block.WriteAt(v.disk, bytes.Repeat([]byte{1}, blockSize), 0)
		close(v.mounted)
	}
}

func (v *fileHelper) Life() context.Context { return v.life }

func (v *fileHelper) Dial(ctx context.Context) (net.Conn, error) {
	select {
	case <-v.mounted:
	case <-v.life.Done():
		return nil, context.Cause(v.life)
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	host, guest := net.Pipe()
	stop := context.AfterFunc(v.life, func() { guest.Close() })
	go func() {
		defer stop()
		defer guest.Close()
		_ = v.serve(guest) // the node has closed the connection
	}()
	return host, nil
}

func (v *fileHelper) serve(conn net.Conn) error {
	if _, err := fileproto.ReadRequest(conn); err != nil {
		return err
	}
	w, size := fileproto.NewWriter(conn), v.disk.Info().Size
	if err := w.Entry(fileproto.Entry{Name: "disk", Kind: fileproto.File, Size: size - blockSize}, 0); err != nil {
		return err
	}
	at := uint64(blockSize)
	for part := range slices.Chunk(make([]byte, size-at), helperRead) {
		if block.ReadAt(v.disk, part, at) != nil {
			return errors.Join(w.Break(fileproto.Failure{Text: "input/output error", IOError: true}), w.End())
		}
		if _, err := w.Write(part); err != nil {
			return err
		}
		at += uint64(len(part))
		time.Sleep(helperPause)
	}
	return w.End()
}

func (v *fileHelper) Close() error {
	defer v.all.running.Add(-1)
	v.crash(net.ErrClosed)
	time.Sleep(helperStop)
	return v.vm.Close()
}
