package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ringo/devices/clock"
	"ringo/drivers/alarm"
	"ringo/hv"
	"ringo/hv/ft"
	"ringo/machine"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
	"ringo/node/admission"
	"ringo/nucleus"
	"ringo/qemu-tests/apps"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// ftPair is a primary and its secondary, both in this machine, where they share
// the CPU. The pair is never closed.
type ftPair struct {
	primary, secondary *hv.VM
	cable              *end            // the primary's end
	lan                *vswitch.Switch // the primary's network
	host               *hv.Host
	frames             *aliasedFrames
	marks              chan time.Duration // for each apps.Mark, the time since the previous one

	life context.Context // ends with the first failure
	fail context.CancelCauseFunc
}

// newFTPair boots the bundle's Linux, on a host with a node's timers and garbage collection.
func newFTPair(size uint64) (*ftPair, error) {
	var linux traveller
	h, err := host()
	timers, failure := alarm.New()
	if err := errors.Join(err, failure, linux.loadLinux()); err != nil {
		return nil, err
	}
	admission.GoRuntime(nucleus.Memory().Total)
	p := &ftPair{frames: &aliasedFrames{PageAllocator: h.Frames}, marks: make(chan time.Duration)}
	p.life, p.fail = context.WithCancelCause(context.Background())
	after := func(d time.Duration, f func()) clock.Alarm { return timers.AfterFunc(d, f) }
	volume, err := ram.NewSparse(1<<30, nil, h.Frames)
	if err != nil {
		return nil, err
	}
	h.Frames, h.NewClock = p.frames, func(onPanic func(any)) hv.Clock { return clock.NewRealOver(after, onPanic) }
	p.host = h
	c := linux.config
	c.Name = "guest"
	c.Machine = hv.MachineRingo4
	c.Memory = size
	c.VCPUs = 1
	c.Backends = func() (*machine.Backends, error) { return p.backends(&arrayDisk{volume, after}) }
	p.primary, err = hv.New(h, c)
	p.secondary, failure = hv.New(h, c)
	if err := errors.Join(err, failure); err != nil {
		return nil, err
	}
	return p, p.boot(p.primary)
}

// boot starts a VM, and waits for its first mark.
func (p *ftPair) boot(vm *hv.VM) error {
	p.watchConsole(vm)
	if err := vm.Start(); err != nil {
		return err
	}
	_, err := p.nextMark()
	return err
}

var guestMAC, clientMAC = ether.MAC{2, 0, 0, 0, 0, 1}, ether.MAC{2, 0, 0, 0, 0, 2}

// startClient boots the same Linux as an apps.RepeatingClient, on the primary's network.
func (p *ftPair) startClient() error {
	port, err := p.lan.Add(vswitch.PortConfig{Name: "client", MAC: clientMAC})
	if err != nil {
		return err
	}
	c := p.primary.Config()
	c.Name = "client"
	c.Cmdline = strings.Replace(c.Cmdline, "role="+apps.Repeat, "role="+apps.RepeatingClient, 1)
	c.Backends = func() (*machine.Backends, error) {
		return &machine.Backends{NICs: []machine.NIC{{Link: port, MAC: clientMAC}}}, nil
	}
	client, err := hv.New(p.host, c)
	if err != nil {
		return err
	}
	return p.boot(client)
}

// newClientStack puts the host on the primary's network.
func (p *ftPair) newClientStack() (*stack.Stack, error) {
	port, err := p.lan.Add(vswitch.PortConfig{Name: "client", MAC: clientMAC})
	if err != nil {
		return nil, err
	}
	address := netip.PrefixFrom(netip.MustParseAddr(apps.ServerAddress).Next(), 24)
	return stack.New(stack.Config{Link: port, MAC: clientMAC, Addresses: []netip.Prefix{address}})
}

// backends gives each VM a switch of its own. The first is the primary's.
func (p *ftPair) backends(disk block.Disk) (*machine.Backends, error) {
	lan, err := vswitch.New(vswitch.Config{MTU: 1500})
	if err != nil {
		return nil, err
	}
	if p.lan == nil {
		p.lan = lan
	}
	port, err := lan.Add(vswitch.PortConfig{Name: "guest", MAC: guestMAC})
	return &machine.Backends{Disks: []machine.Disk{{Disk: disk}}, NICs: []machine.NIC{{Link: port, MAC: guestMAC}}}, err
}

func (p *ftPair) watchConsole(vm *hv.VM) {
	out, seen, last := newConsole(""), 0, time.Now()
	vm.Console().SetOutput(func(text []byte) {
		out.write(text)
		if strings.Count(out.String(), apps.Mark) == seen {
			return
		}
		select {
		case p.marks <- time.Since(last):
		default:
		}
		seen, last = seen+1, time.Now()
	})
}

func (p *ftPair) nextMark() (time.Duration, error) {
	select {
	case took := <-p.marks:
		return took, nil
	case <-p.life.Done():
		return 0, context.Cause(p.life)
	}
}

// protect connects the secondary, and returns when it has acknowledged its
// first checkpoint.
func (p *ftPair) protect() (*ft.Sender, error) {
	near, far, err := newCable()
	if err != nil {
		return nil, err
	}
	p.cable = near
	from, to, err := connectByTLS(p.life, near, far)
	if err != nil {
		return nil, err
	}
	return protect(p.primary, p.secondary, from, to, ft.Options{}, p.fail)
}

// compareMemory compares the first 512 MiB of the primary's and the secondary's
// memory after a switchover.
func (p *ftPair) compareMemory() error {
	time.Sleep(time.Second) // lets the secondary apply the last checkpoint
	primary, _, _ := p.primary.Buses()
	secondary, _, _ := p.secondary.Buses()
	var want, got [memory.Page4K]byte
	for at := uint64(1 << 20); at < min(p.primary.Config().Memory, 512<<20); at += uint64(len(want)) {
		if err := errors.Join(primary.ReadAt(want[:], memory.GPA(at)), secondary.ReadAt(got[:], memory.GPA(at))); err != nil || got != want {
			return errors.Join(fmt.Errorf("the secondary's page %#x differs", at), err)
		}
	}
	return nil
}

// populate maps the memory that the guest has not touched.
func (p *ftPair) populate() error {
	space, _, _ := p.primary.Buses()
	return p.primary.Quiesce(p.life, func() (err error) {
		p.frames.aliasing = true
		defer func() { p.frames.aliasing = false }()
		for _, s := range space.Slots() {
			err = errors.Join(err, space.Populate(s.GPA, s.Size))
		}
		return err
	})
}

// aliasedFrames hands out the same large frames in turn while aliasing is set. An idle guest then has the
// page tables of 16 GiB on a far smaller machine.
type aliasedFrames struct {
	memory.PageAllocator
	aliasing bool
	ring     [251]memory.HPA
	next     int
}

func (a *aliasedFrames) Alloc(size memory.PageSize) (_ memory.HPA, err error) {
	if !a.aliasing || size != memory.Page2M {
		return a.PageAllocator.Alloc(size)
	}
	if a.next = (a.next + 1) % len(a.ring); a.ring[a.next] == 0 {
		a.ring[a.next], err = a.PageAllocator.Alloc(size)
	}
	return a.ring[a.next], err
}

// arrayLatency is a round trip on the wire, and a write to a data center's NVMe disk.
const arrayLatency = 2*wireDelay + 20*time.Microsecond

// arrayDisk is a shared volume with a write cache, whose requests take arrayLatency.
type arrayDisk struct {
	block.Disk
	after func(time.Duration, func()) clock.Alarm
}

func (d *arrayDisk) Info() block.Info {
	info := d.Disk.Info()
	info.Cache = true
	return info
}

func (d *arrayDisk) Submit(queue int, batch []*block.Request) {
	batch = slices.Clone(batch)
	d.after(arrayLatency, func() { d.Disk.Submit(queue, batch) })
}
