package badguest

import (
	"context"
	"slices"
	"testing"

	"ringo/boot/layout"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/hv"
	"ringo/machine"
	"ringo/memory"
	"ringo/storage/block"
	"ringo/testkit/tier"
)

const virtioSCSISlot, pvscsiSlot = 1, 2

// cdb returns a command that is mostly valid, and often as large as it can be. Its parameters are whatever is in its buffers.
func (g *badGuest) cdb() []byte {
	r := g.rand
	blocks := pick[byte](r, 0, 0, 0x08, 0xFF)
	return pick(r,
		[]byte{pick[byte](r, 0x28, 0x28, 0x2A, 0x2A, 0x35, 0x41, 0x42), pick[byte](r, 0, 8), 7: blocks, 8: 8, 15: 0},
		[]byte{pick[byte](r, 0x88, 0x8A, 0x93), pick[byte](r, 0, 8), 2: pick[byte](r, 0, 0, 0xFF), 11: blocks & 3, 12: blocks, 13: 8, 15: 0},
		[]byte{pick[byte](r, 0x00, 0x12, 0x1A, 0x55, 0xA0), pick[byte](r, 0, 1, 0x10), 4: 0xFF, 8: 0xFF, 15: 0},
		le.AppendUint64(le.AppendUint64(nil, r.Uint64()), r.Uint64()&r.Uint64()),
	)
}

// unmapList fills the start of a buffer with the longest extents that UNMAP takes.
func (g *badGuest) unmapList(at memory.GPA) {
	extents := slices.Repeat([]byte{9: 4, 15: 0}, 128)
	_ = g.space.WriteAt(append([]byte{8, 6, 8, 0, 7: 0}, extents...), at)
}

// abuseVirtioSCSI fills a queue with one command or one task management function.
func (g *badGuest) abuseVirtioSCSI() {
	const indirect, control, firstRequests = 4, 0, 2
	r, d := g.rand, g.drivers[virtioSCSISlot]
	if d == nil || d.Common(virtiotest.Status, 1)&(virtio.StatusDriverOK|virtio.StatusNeedsReset) != virtio.StatusDriverOK || r.IntN(16) == 0 {
		d = virtiotest.AttachECAM(refused{}, g.space, g.mmio, uint64(layout.Q35ECAMBase), virtioSCSISlot, ringsAt)
		d.Start(^pick[uint64](r, 0, virtio.FeaturePacked, virtio.FeatureEvent), 256)
		g.drivers[virtioSCSISlot] = d
	}
	lun := []byte{1, pick[byte](r, 0, 0, 1, 2), 0x40, 7: 0}
	tag := le.AppendUint64(nil, r.Uint64N(2))
	q, response := d.Queues[firstRequests+r.IntN(2)], virtio.Buffer{GPA: g.untouched(), Len: pick[uint64](r, 108, 108, 108, 1)}
	out, in := []virtio.Buffer{g.put(slices.Concat(lun, tag, make([]byte, 3), g.cdb(), make([]byte, 16)))}, []virtio.Buffer{response}
	data := g.buffers(pick(r, 1, 3, 126))
	switch r.IntN(8) {
	case 0:
		q, out = d.Queues[control], []virtio.Buffer{g.put(slices.Concat([]byte{4: byte(r.IntN(9)), 7: 0}, lun, tag))}
	case 1, 2, 3:
		g.unmapList(data[0].GPA)
		out = append(out, data...)
	default:
		in = append(in, data...)
	}
	table := g.table(d, out, in)
	for n := range pick(r, 1, 40, q.Size()) {
		q.Offer(n, table, indirect)
	}
	q.Notify()
}

// abusePVSCSI fills the ring with one command, or gives the adapter a command of its own.
func (g *badGuest) abusePVSCSI() {
	const (
		state, requests, completions = ringsAt + 4*ringsSize, ringsAt + 4*ringsSize + mib/4, ringsAt + 4*ringsSize + mib/2
		pages, entries               = 32, 1024
		hasList                      = 1
	)
	r, f, bar := g.rand, g.function(pvscsiSlot, 0), make([]byte, 4)
	f.SetMaster(true)
	g.mmio.Read(f.Config+0x10, bar)
	set := func(register uint64, v uint32) { write(g.mmio, uint64(le.Uint32(bar))+register, 4, uint64(v)) }
	command := func(code uint32, arguments []byte) {
		set(0, code)
		for word := range slices.Chunk(arguments, 4) {
			set(4, le.Uint32(word))
		}
	}
	switch r.IntN(12) {
	case 0, 1, 2:
		arguments := le.AppendUint64(le.AppendUint64(nil, pages<<32|pages), uint64(state)>>12)
		for _, ring := range []memory.GPA{requests, pick(r, completions, completions, g.untouched(), requests, memorySize)} {
			for page := range uint64(pages) {
				arguments = le.AppendUint64(arguments, uint64(ring)>>12+page)
			}
		}
		command(3, arguments)
	case 3:
		command(r.Uint32N(10), le.AppendUint64(le.AppendUint64(le.AppendUint64(nil, r.Uint64N(2)), r.Uint64N(2)), r.Uint64()))
	case 4:
		set(pick[uint64](r, 0x100C, 0x2010), r.Uint32())
	}
	var list []byte
	var size uint64
	data := g.buffers(pick(r, 1, 3, 128, 1024))
	for _, b := range data {
		list = le.AppendUint32(le.AppendUint32(le.AppendUint64(list, uint64(b.GPA)), uint32(b.Len)), pick[uint32](r, 0, 0, r.Uint32N(1000)/999))
		size += b.Len
	}
	g.unmapList(data[0].GPA)
	var request []byte
	for _, word := range []uint64{r.Uint64N(2), uint64(g.put(list).GPA), size, uint64(g.untouched()), (hasList|r.Uint64N(4)<<3)<<32 | 96} {
		request = le.AppendUint64(request, word)
	}
	request = slices.Concat(request, g.cdb(), []byte{16, 11: pick[byte](r, 0, 0, 1, 2), 71: 0})
	f.Put(requests, slices.Repeat(request, entries))
	indexes := f.Get(state, 16)
	f.Put(state, le.AppendUint32(nil, le.Uint32(indexes[4:])+pick[uint32](r, 1, 40, entries, entries+1)))
	if r.IntN(4) != 0 {
		f.Put(state+16, indexes[12:]) // it takes the completions
	}
	set(0x4018, 0)
}

// TestSCSIControllers abuses virtio-scsi and PVSCSI, each with two disks.
func TestSCSIControllers(*testing.T) {
	for seed := range tier.Pick[uint64](2, 8, 48) {
		w := newWorld(seed)
		stop := make(chan struct{})
		go w.watch(stop)
		w.withDisk(func() { w.must(w.bad.Stop()) })
		w.backends, w.controllers = w.scsiBackends, 2
		w.bad.vm = w.newVM(w.frames, hv.Config{Name: "bad", Machine: hv.MachineRingo3, Memory: memorySize, VCPUs: 2}, badUnit, badMAC)
		g := w.bad
		for i := 1; i <= steps; i++ {
			switch n := w.rand.IntN(100); {
			case n < 65:
				w.frames.meddle.Store(n%4 == 0)
				w.withDisk(func() { w.on(g.vm, func() {}) }) // a reset of the PVSCSI stalls the vCPUs until the disk has answered
				w.on(g.vm, pick(w.rand, g.abuseVirtioSCSI, g.abusePVSCSI))
			case n < 95:
				w.complete(n%2 == 0)
			case n < 99:
				w.withDisk(func() { w.must(g.Pause(context.Background())) })
				w.call("the VM's owner", func() { w.must(g.Resume()) })
			default:
				w.withDisk(func() { w.must(g.Reset()) })
				clear(g.drivers)
			}
			if i%50 == 0 {
				w.checkHost()
				w.checkNeighbour()
			}
		}
		w.end()
		close(stop)
	}
}

func (w *world) scsiBackends() (*machine.Backends, error) {
	b := &machine.Backends{}
	for i, bus := range []machine.Bus{machine.BusVirtioSCSI, machine.BusPVSCSI} {
		for target := range uint8(2) {
			info := block.Info{Size: 1 << 30, Sector: 512, Physical: 4096, Cache: true, Discard: true, Zeroes: true}
			b.Disks = append(b.Disks, machine.Disk{
				Disk: w.disks.NewDisk("bad", badUnit, info, nil), Bus: bus,
				Slot: virtioSCSISlot + i, Address: machine.SCSIAddress{Target: target}, Place: 100 + len(b.Disks),
			})
		}
	}
	return b, nil
}
