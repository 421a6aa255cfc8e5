package badguest

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"runtime"
	"sync"
	"time"

	"ringo/boot/layout"
	"ringo/devices"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/drivers/diskio"
	"ringo/drivers/pci/pcitest"
	"ringo/hv"
	"ringo/machine"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/memory/memorytest"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	"ringo/storage/block"
)

var (
	badMAC, goodMAC = ether.MAC{2, 0, 0, 0, 0, 1}, ether.MAC{2, 0, 0, 0, 0, 2}
	outsideMAC      = ether.MAC{2, 0, 0, 0, 0, 3}
	broadcast       = ether.Broadcast
)

// world is a host with a bad guest and its neighbour.
type world struct {
	watchdog
	rand    *rand.Rand
	frames  *frames
	device  *controller
	disks   *diskio.Controller
	network *vswitch.Switch
	uplink  *vswitch.Uplink
	model   machine.Model // of the next VM's NIC

	bad       *badGuest
	good      *vm
	disk, nic *virtiotest.Driver // the neighbour's

	backends    func() (*machine.Backends, error) // if set, up to three drives for the next VM, in the place of virtio
	controllers int                               // how many of those are SCSI controllers

	heap       uint64 // before the bad VM began
	goroutines int
}

// vm is a VM with what its guest sees.
type vm struct {
	*hv.VM
	space     *memory.Space
	pio, mmio *devices.Bus
	jobs      []chan func()
}

// Helper and Fatalf make a world the virtiotest.T of the neighbour.
func (w *world) Helper()                           {}
func (w *world) Fatalf(format string, args ...any) { w.broken("neighbour: "+format, args...) }

func (w *world) must(err error) {
	if err != nil {
		w.broken("%v", err)
	}
}

func newWorld(seed uint64) *world {
	w := &world{seed: seed, calls: map[*call]bool{}, rand: rand.New(rand.NewPCG(seed, 0))}
	arena, err := memorytest.NewArena(2 * memorySize)
	w.must(err)
	w.frames = &frames{Arena: arena, w: w, small: seed%2 == 0}
	w.device = &controller{mem: pcitest.NewMemory()}
	w.device.worked.L = &w.device.mu
	limits := diskio.Limits{Slots: slots, Bytes: mib, Segments: 256, Discard: 1 << 30, Zeroes: 1 << 30, Align: 1, FUA: true}
	w.disks, err = diskio.New("disks", w.device, []diskio.Ring{w.device}, limits, w.device.mem)
	w.must(err)
	w.network, err = vswitch.New(vswitch.Config{})
	w.must(err)
	w.uplink = w.network.AddUplink(cable{})

	w.good = w.newVM(arena, hv.Config{Name: "good", Memory: virtiotest.Size, VCPUs: 1}, goodUnit, goodMAC)
	w.on(w.good, func() {
		w.disk, w.nic = w.good.attach(w, diskSlot, 2*mib), w.good.attach(w, nicSlot, 8*mib)
		w.disk.Start(0, 16)
		w.nic.Start(0, 16)
	})
	w.heap, w.goroutines = liveHeap(), runtime.NumGoroutine()
	bad := w.newVM(w.frames, hv.Config{Name: "bad", Memory: memorySize, VCPUs: 2, VirtioConsole: true, Vsock: true}, badUnit, badMAC)
	w.bad = &badGuest{vm: bad, rand: w.rand, drivers: map[int]*virtiotest.Driver{}}
	return w
}

// newVM starts a VM with a disk and a NIC.
func (w *world) newVM(alloc memory.PageAllocator, c hv.Config, unit uint32, mac ether.MAC) *vm {
	v := w.defineVM(alloc, c, unit, mac)
	w.must(v.Start())
	v.space, v.pio, v.mmio = v.Buses()
	return v
}

// defineVM makes one that is off. Its firmware or its kernel, a Multiboot header, never runs.
func (w *world) defineVM(alloc memory.PageAllocator, c hv.Config, unit uint32, mac ether.MAC) *vm {
	for _, word := range []uint32{0x1BADB002, 1 << 16, 1<<32 - 0x1BADB002 - 1<<16, mib, mib, 0, 0, mib + 32, 0xF4} {
		c.Kernel = le.AppendUint32(c.Kernel, word)
	}
	if c.Firmware.Kind != machine.NoFirmware {
		c.Kernel = nil
	}
	c.Machine = cmp.Or(c.Machine, hv.MachineRingo2)
	c.Budget = budget.Fixed(c.HostMemory(1, 1))
	c.OnStop = func(_ *hv.VM, r hv.Reason) { w.broken("VM %s has stopped: %v", c.Name, r) }
	c.Backends = func() (*machine.Backends, error) {
		disk := w.disks.NewDisk(c.Name, unit, block.Info{Size: 1 << 30, Sector: 512, Physical: 512, Cache: true, Discard: true, Zeroes: true}, nil)
		port, err := w.network.Add(vswitch.PortConfig{Name: c.Name, MAC: mac})
		return &machine.Backends{Disks: []machine.Disk{{Disk: disk}}, NICs: []machine.NIC{{Link: port, MAC: mac, Model: w.model}}}, err
	}
	v := &vm{}
	for range c.VCPUs {
		v.jobs = append(v.jobs, make(chan func()))
	}
	if w.backends != nil {
		c.Backends, c.Budget = w.backends, budget.Fixed(c.HostMemory(3, 0)+c.SCSIMemory(w.controllers))
	}
	var err error
	v.VM, err = hv.New(w.newHost(alloc, v.jobs), c)
	w.must(err)
	return v
}

func (v *vm) attach(t virtiotest.T, slot int, free memory.GPA) *virtiotest.Driver {
	return virtiotest.AttachECAM(t, v.space, v.mmio, uint64(layout.PCIConfigBase), slot, free)
}

// on runs f on a vCPU of v.
func (w *world) on(v *vm, f func()) {
	done := make(chan struct{})
	pick(w.rand, v.jobs...) <- func() {
		defer close(done)
		defer func() {
			if p := recover(); p != nil && p != (refused{}) {
				panic(p)
			}
		}()
		w.call("a vCPU", f)
	}
	<-done
}

// foreign runs f as a thread that works for all VMs. The allocator finds its name on the stack.
//
//go:noinline
func (w *world) foreign(name string, f func()) { w.call(name, f) }

// receive is a frame from outside.
func (w *world) receive(to ether.MAC, payload []byte) {
	p := append(append(append(to[:], outsideMAC[:]...), 0x88, 0xB5), payload...)
	w.foreign("the uplink's receiver", func() { w.uplink.Send([]ether.Frame{{Pieces: [][]byte{p}, Len: len(p)}}) })
}

// complete ends the commands that the disk has.
func (w *world) complete(aborts bool) {
	w.device.work(aborts)
	w.foreign("the disk's driver", func() { w.disks.Serve(0) })
}

// withDisk runs f while the disk works.
func (w *world) withDisk(f func()) {
	var worker sync.WaitGroup
	stop := make(chan struct{})
	worker.Go(func() {
		for {
			w.complete(true)
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Microsecond):
			}
		}
	})
	w.call("the VM's owner", f)
	close(stop)
	worker.Wait()
}

func liveHeap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // for what sync.Pool holds
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// checkHost compares heap and goroutines with what the bad VM may have.
func (w *world) checkHost() {
	const (
		others     = 2 * mib // the neighbour's backlog, and the disk with its fake
		goroutines = 64      // a vCPU or a timer each
	)
	account := w.bad.Config().Budget
	if account.Used() > account.Limit() {
		w.broken("%d bytes are charged to a budget of %d", account.Used(), account.Limit())
	}
	if heap := liveHeap(); heap > w.heap+account.Limit()+others {
		w.broken("the heap has grown by %d KiB with a budget of %d", (heap-w.heap)>>10, account.Limit()>>10)
	}
	if n := runtime.NumGoroutine() - w.goroutines; n > goroutines {
		w.broken("%d more goroutines", n)
	}
}

// await lets the disk work until the neighbour has a chain back.
func (w *world) await(q *virtiotest.Ring) (written uint32) {
	w.call("the neighbour", func() {
		for ok := false; !ok; runtime.Gosched() {
			if _, written, ok = q.Used(); !ok {
				w.complete(true)
			}
		}
	})
	return written
}

// checkNeighbour has the neighbour write and read a block, and receive a frame.
func (w *world) checkNeighbour() {
	text := make([]byte, 1024)
	for i := range text {
		text[i] = byte(w.rand.Uint32())
	}
	d, n := w.disk, w.nic
	back, status, room := d.Room(len(text)), d.Put([]byte{0xFF}), n.Room(2048)
	request := func(out, in []virtio.Buffer) {
		w.on(w.good, func() {
			d.Queues[0].Add(out, append(in, status))
			d.Queues[0].Notify()
		})
		w.await(d.Queues[0])
	}
	request([]virtio.Buffer{d.Put(le.AppendUint64(le.AppendUint64(nil, 1), 0)), d.Put(text)}, nil)
	request([]virtio.Buffer{d.Put(make([]byte, 16))}, []virtio.Buffer{back})
	if d.Get(status)[0] != 0 || !bytes.Equal(d.Get(back), text) {
		w.broken("the neighbour reads other data than it wrote; status %d", d.Get(status)[0])
	}
	// The bad guest may fill the neighbour's backlog, as on any network; so the frame is sent
	// again for each that comes first.
	for got := []byte(nil); !bytes.HasSuffix(got, text); {
		w.on(w.good, func() {
			n.Queues[0].Add(nil, []virtio.Buffer{room})
			n.Queues[0].Notify()
		})
		w.receive(goodMAC, text)
		written := w.await(n.Queues[0])
		got = n.Get(room)[:written]
	}
}

// end stops both VMs and checks that nothing of them is left.
func (w *world) end() {
	for _, v := range []*vm{w.bad.vm, w.good} {
		w.withDisk(func() { w.must(v.Stop()) })
		if n := v.Config().Budget.Used(); n != 0 {
			w.broken("VM %s is off and has %d bytes charged", v.Name(), n)
		}
	}
	w.withDisk(w.disks.Free)
	if n := w.frames.InUse(); n != 0 {
		w.broken("%d bytes of frames are still in use", n)
	}
	w.must(w.frames.Close())
}
