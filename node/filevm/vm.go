package filevm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/boot/driverpack"
	"ringo/hv"
	"ringo/internal/fileproto"
	"ringo/internal/wait"
	"ringo/machine"
	"ringo/node/admission"
	"ringo/node/packlinux"
	"ringo/storage/block"
)

const (
	// Memory is a helper's RAM. Most of it is for the replay of journals, and for the names of a large folder.
	Memory = 384 << 20
	// MaxDisks is how many slots the helper's machine has for disks.
	MaxDisks = 16

	dialRetry = 20 * time.Millisecond
)

var (
	errNoReader = errcode.Conflict.Suggest("the node's driver pack is of a release that reads no files", remedy.ProvideDriverPack)
	errClosed   = errors.New("it has been closed")
)

// Disk is a disk for a helper. It must take writes.
type Disk struct {
	block.Disk
	// Number is its place in the guest's definition.
	Number int
}

// Starter starts helpers.
type Starter struct {
	HV     *hv.Host
	Memory *admission.Controller
	// Pack returns the node's driver pack, or says why it has none.
	Pack func() (*driverpack.Pack, error)
}

// VM is a helper. Any goroutine may use it.
type VM struct {
	guest   *hv.VM
	release func()
	keep    func() // in place of release
	console console
	// life ends when the helper has stopped, and its cause says why.
	life context.Context
	end  context.CancelCauseFunc
}

// Check says why no helper can start on this node, whatever memory is free.
func (s *Starter) Check() error {
	_, err := s.pack()
	return err
}

func (s *Starter) pack() (*driverpack.Pack, error) {
	if s.HV.NoBackend != nil {
		return nil, errcode.Conflict.Errorf("files are read in a VM, and none can run on this node: %w", s.HV.NoBackend)
	}
	pack, err := s.Pack()
	if err != nil {
		return nil, errcode.Conflict.WrapSuggest(fmt.Errorf("files are read by the Linux of the driver pack, but %w", err), remedy.ProvideDriverPack)
	}
	if pack.FileReader() == nil {
		return nil, errNoReader
	}
	return pack, nil
}

// Start reserves a helper's memory, and boots it. It does not wait for Linux. The caller closes the disks after the VM.
func (s *Starter) Start(disks []Disk) (*VM, error) {
	pack, err := s.pack()
	if err != nil {
		return nil, err
	}
	v := &VM{}
	v.life, v.end = context.WithCancelCause(context.Background())
	heap := s.Memory.Account(admission.VMs)
	boot := &packlinux.Boot{Kernel: pack.Kernel(), Initrd: pack.FileReader(), OnReset: v.stopped}
	c := v.definition(pack, disks)
	c.Files = boot.Files
	c.Budget = heap
	ram, overhead := c.Memory+c.DeviceMemory(), c.HostMemory(len(disks), 0)
	if err := s.Memory.ReserveYielding(ram, overhead, heap); err != nil {
		return nil, errcode.NoMemory.Wrap(fmt.Errorf("the helper VM that reads files %w", err), "stop a VM, or ask a node that has more free memory")
	}
	v.release = sync.OnceFunc(func() { s.Memory.ReleaseYielding(ram, overhead, heap) })
	v.keep = sync.OnceFunc(func() { s.Memory.StopYielding(ram) })
	if v.guest, err = hv.New(s.HV, c); err != nil {
		v.release()
		return nil, err
	}
	v.guest.Console().SetOutput(v.console.write)
	if err := boot.Start(v.guest.Start); err != nil {
		return nil, errors.Join(err, v.Close())
	}
	return v, nil
}

func (v *VM) definition(pack *driverpack.Pack, disks []Disk) hv.Config {
	backends := &machine.Backends{}
	for _, d := range disks {
		serial := strconv.Itoa(d.Number)
		backends.Disks = append(backends.Disks, machine.Disk{Disk: block.NewHandle(d.Disk, false, nil), Name: "disk " + serial, Serial: serial})
	}
	return hv.Config{
		Name: "file-reader", Machine: hv.MachineRingo4, Memory: Memory, VCPUs: 1, Vsock: true, Cmdline: pack.Cmdline,
		Backends: func() (*machine.Backends, error) { return backends, nil },
		OnStop:   func(*hv.VM, hv.Reason) { v.stopped() },
	}
}

func (v *VM) stopped() { v.end(fmt.Errorf("its Linux has stopped: %s", v.console.cause())) }

// Life ends when the helper has stopped or is closed. Its cause says why.
func (v *VM) Life() context.Context { return v.life }

// Dial connects to the helper for one request. It waits until the helper has mounted the file systems.
func (v *VM) Dial(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(v.life, func() { cancel(context.Cause(v.life)) })()
	for {
		if conn, err := v.guest.Dial(ctx, fileproto.Port); err == nil {
			return conn, nil
		}
		if !wait.Sleep(ctx, dialRetry) {
			return nil, context.Cause(ctx)
		}
	}
}

// Close turns the helper off. If a disk keeps it from stopping, its memory stays reserved.
func (v *VM) Close() error {
	v.end(errClosed)
	if err := v.guest.Close(); err != nil {
		v.keep()
		return err
	}
	v.release()
	return nil
}
