package devtest_test

import (
	"encoding/binary"
	"errors"
	"hash/crc32"

	"ringo/devices"
	"ringo/devices/pci"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/snapshot"
)

// Where a driver has a queue's ring and buffers: each queue has its own place.
const (
	queueRoom  = 0x3000
	ringSize   = 16
	chains     = ringSize / 4 // that a driver has under way
	availAt    = 0x200
	usedAt     = 0x400
	bufferAt   = 0x1000
	bufferSize = 0x210
)

// Registers in the device's BAR.
const (
	deviceFeature, driverSelect, driverFeature = 0x04, 0x08, 0x0C
	numQueues, status, queueSelect, queueSize  = 0x12, 0x14, 0x16, 0x18
	queueVector, queueEnable, queueDesc        = 0x1A, 0x1C, 0x20
	configAt, notifyAt                         = 0x2000, 0x3000
)

// card is a virtio device with the bus and the memory that it has in a machine, and a
// driver that has no memory of its own: whatever it knows is in the guest's.
type card struct {
	*subject
	device *virtio.Device
	root   *pci.Root
	mmio   *devices.Bus
	space  *memory.Space
	disk   *array
	blocks snapshot.Snapshotter // of hotRegion
	shape  string               // for each queue what its buffers are: 'r'ead by the driver, 'w'ritten, 'b'oth, or 'm': requests of virtio-mem
	quiet  bool                 // what the device writes is random
}

// newCard returns a subject whose device is made by plug.
func newCard(shape string, plug func(c *card, h virtio.Host) (*virtio.Device, error)) func() *subject {
	return func() *subject {
		c := &card{subject: newSubject(), shape: shape}
		if err := c.build(plug); err != nil {
			panic(err)
		}
		c.subject.device = c.device
		c.region(c.device, 0x4000)
		c.do(c.start)
		c.act(c.configure)
		for range 3 { // more often than anything else
			c.act(c.send)
		}
		c.subject.card, c.burst = c, 300 // more than a queue has
		return c.subject
	}
}

func (c *card) build(plug func(*card, virtio.Host) (*virtio.Device, error)) error {
	err := c.newMachine(uint64(len(c.shape)) * queueRoom)
	if err != nil {
		return err
	}
	if c.device, err = plug(c, virtio.Host{Features: virtiotest.AllFeatures(), Memory: c.space, Clock: c.clock}); err != nil {
		return err
	}
	return errors.Join(c.root.Add(1, c.device.Function()), c.root.Start())
}

// newMachine makes the buses and the memory.
func (c *card) newMachine(size uint64) error {
	c.mmio = devices.NewMMIOBus()
	arena := memorytest.NewArenaOver(make([]byte, memory.Page2M))
	config := pci.Config{
		MMIO: c.mmio, MSI: func(a uint64, d uint32) { c.tell(a, uint64(d)) },
		Low: pci.Window{Start: 0xC000_0000, Size: 1 << 28},
	}
	for i := range config.INTx {
		config.INTx[i] = c.line()
	}
	c.root = pci.New(config)
	slots := []memory.Slot{{Name: "ram", Size: size}}
	if c.shape == "m" {
		slots = append(slots, memory.Slot{Name: "hot", GPA: hotRegion.GPA, Size: hotRegion.Size, Hotplug: true})
	}
	var err error
	if c.space, err = memory.NewSpace(arena, nil, slots, 0); err != nil {
		return err
	}
	// A device defers what has no frame, and take gives the copy all frames.
	return c.space.Populate(0, size)
}

// take is what other parts of a snapshot hold, and the disk.
func (c *card) take(from *card) error {
	ram := make([]byte, c.space.Size())
	err := errors.Join(copyState(c.root, from.root), from.space.ReadAt(ram, 0), c.space.WriteAt(ram, 0))
	if c.disk != nil {
		copy(c.disk.data, from.disk.data)
	}
	if c.blocks != nil {
		err = errors.Join(err, copyState(c.blocks, from.blocks))
	}
	return err
}

func copyState(to, from snapshot.Snapshotter) error {
	state := snapshot.NewEncoder(from.Schema())
	err := from.Save(state)
	p, wrong := state.Payload()
	return errors.Join(err, wrong, to.Restore(to.Schema(), snapshot.NewDecoder(to.Schema(), p)))
}

func (c *card) store(reg uint64, size int, v uint64) {
	var p [8]byte
	devices.PutValue(p[:], v)
	c.device.Write(reg, p[:size])
}

func (c *card) load(reg uint64, size int) uint64 {
	var p [8]byte
	c.device.Read(reg, p[:size])
	return devices.Value(p[:size])
}

// start is what a driver does first. v has the features to accept. start leaves out the ring
// features that send does not support.
func (c *card) start(v uint64) {
	c.root.ECAM().Write(1<<15+4, []byte{6, 0}) // memory and bus master
	c.store(status, 1, 0)
	c.store(status, 1, virtio.StatusAcknowledge|virtio.StatusDriver)
	v = v&^(virtio.FeaturePacked|virtio.FeatureEvent) | virtio.FeatureVersion1
	for i := range uint64(2) {
		c.store(0, 4, i)
		c.store(driverSelect, 4, i)
		c.store(driverFeature, 4, c.load(deviceFeature, 4)&(v>>(32*i)))
	}
	c.store(status, 1, virtio.StatusAcknowledge|virtio.StatusDriver|virtio.StatusFeaturesOK)
	for q := range c.load(numQueues, 2) {
		base := q * queueRoom
		c.must(c.space.WriteAt(make([]byte, bufferAt), memory.GPA(base)))
		c.store(queueSelect, 2, q)
		c.store(queueSize, 2, ringSize)
		c.store(queueVector, 2, q+1)
		for i, at := range [...]uint64{0, availAt, usedAt} {
			c.store(queueDesc+8*uint64(i), 4, base+at)
			c.store(queueDesc+8*uint64(i)+4, 4, 0)
		}
		c.store(queueEnable, 2, 1)
	}
	c.store(status, 1, c.load(status, 1)|virtio.StatusDriverOK)
}

// configure sets or clears each field of the device's configuration, and gives all of
// it.
func (c *card) configure(v uint64) uint64 {
	for i := range uint64(16) {
		c.store(configAt+4*i, 1, v>>i&1)
	}
	sum := crc32.NewIEEE()
	for i := range uint64(8) {
		_ = binary.Write(sum, binary.LittleEndian, c.load(configAt+8*i, 8)) // a hash takes all
	}
	return uint64(sum.Sum32())
}

// send makes a chain of one of the queues available and notifies the device: a buffer
// that begins with v, one with data, and one for a status. It gives what has
// come back.
func (c *card) send(v uint64) uint64 {
	q := v >> 56 % uint64(len(c.shape))
	base := memory.GPA(q * queueRoom)
	n, out := c.under(base)
	if out >= chains {
		c.store(notifyAt+4*q, 2, q)
		return c.seen(base)
	}
	head := n % chains * 4
	buffers := base + bufferAt + memory.GPA(head/4)*3*bufferSize
	write := [3]bool{false, v>>55&1 != 0, true}
	switch c.shape[q] {
	case 'r':
		write = [3]bool{true, true, true}
	case 'w':
		write = [3]bool{}
	case 'm':
		write, v = [3]bool{false, true, true}, v|1<<48
	}
	var table []byte
	for i, length := range [3]uint32{uint32(16 + v>>48&1*28), 512, 1} {
		flags := uint16(1) // another one follows
		if i == 2 {
			flags = 0
		}
		if write[i] {
			flags |= 2
		}
		table = binary.LittleEndian.AppendUint64(table, uint64(buffers)+uint64(i*bufferSize))
		table = binary.LittleEndian.AppendUint32(table, length)
		table = binary.LittleEndian.AppendUint16(table, flags)
		table = binary.LittleEndian.AppendUint16(table, head+uint16(i)+1)
	}
	header := binary.LittleEndian.AppendUint32(nil, uint32(v&15))
	header = binary.LittleEndian.AppendUint64(append(header, 0, 0, 0, 0), v>>4&7)
	if c.shape[q] == 'm' {
		header = memRequest(v)
	}
	slot := binary.LittleEndian.AppendUint16(nil, head)
	c.must(errors.Join(
		c.space.WriteAt(table, base+memory.GPA(head)*16), c.space.WriteAt(header, buffers),
		c.space.WriteAt(slot, base+availAt+4+memory.GPA(n%ringSize)*2),
		c.space.WriteAt(binary.LittleEndian.AppendUint16(nil, n+1), base+availAt+2)))
	c.store(notifyAt+4*q, 2, q)
	return c.seen(base)
}

// under is the number of the driver's next chain, and how many the device has not given
// back.
func (c *card) under(base memory.GPA) (n, out uint16) {
	var avail, used [2]byte
	c.must(errors.Join(c.space.ReadAt(avail[:], base+availAt+2), c.space.ReadAt(used[:], base+usedAt+2)))
	n = binary.LittleEndian.Uint16(avail[:])
	return n, n - binary.LittleEndian.Uint16(used[:])
}

// seen is all that the device has written for a queue.
func (c *card) seen(base memory.GPA) uint64 {
	p := make([]byte, queueRoom)
	if c.quiet {
		p = p[:bufferAt]
	}
	c.must(c.space.ReadAt(p, base))
	return uint64(crc32.ChecksumIEEE(p))
}

// must is for accesses to RAM that is there.
func (c *card) must(err error) {
	if err != nil {
		panic(err)
	}
}
