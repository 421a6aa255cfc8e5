package devtest_test

import (
	"encoding/binary"
	"errors"

	"ringo/devices"
	"ringo/devices/e1000e"
	"ringo/devices/pci"
	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/network/ether"
)

func init() { subjects["e1000e"] = newE1000e }

// segmenting is a wire that takes what a switch port does.
type segmenting struct{ wire }

func (*segmenting) Features() ether.Features {
	return ether.Features{Checksum: true, TCP4: true, TCP6: true, MTU: 1500}
}

func newE1000e() *subject {
	const receive, transmit, length, tail, buffer = 0x2800, 0x3800, 8, 0x18, 0x1000
	c := &card{subject: newSubject(), shape: "b"}
	c.card, c.tells, c.burst = c, true, 300 // a restore drops the frames that wait
	c.root = pci.New(pci.Config{
		MMIO: devices.NewMMIOBus(), PIO: devices.NewPortBus(), INTx: [4]devices.Line{1: c.line()},
		Low: pci.Window{Start: 1 << 31, Size: 1 << 20}, Ports: pci.Window{Start: 0x1000, Size: 0x1000},
	})
	must := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	var err error
	c.space, err = memory.NewSpace(memorytest.NewArenaOver(make([]byte, memory.Page2M)), nil, []memory.Slot{{Name: "ram", Size: queueRoom}}, 0)
	must(err)
	w, mac := &segmenting{wire{card: c}}, ether.MAC{2, 0, 0, 0, 0, 1}
	d, err := e1000e.New(e1000e.Config{Name: "nic", Link: w, MAC: mac, Memory: c.space, Clock: c.clock})
	must(err)
	must(errors.Join(c.space.Populate(0, queueRoom), c.root.Add(1, d.Function()), c.root.Start()))
	c.root.ECAM().Write(1<<15+4, []byte{7})
	c.subject.device = d

	bar, le := d.Function().BARs[0].Handler, binary.LittleEndian
	set := func(reg, v uint64) { bar.Write(reg, le.AppendUint32(nil, uint32(v))) }
	get := func(reg uint64) uint64 {
		p := make([]byte, 4)
		bar.Read(reg, p)
		return devices.Value(p)
	}
	// offer adds a descriptor to a ring of eight, and gives the head.
	offer := func(ring, rest uint64) uint64 {
		base, i := ring>>12<<8, get(ring+tail)%8
		must(c.space.WriteAt(le.AppendUint64(le.AppendUint64(nil, buffer), rest), memory.GPA(base+16*i)))
		set(ring, base)
		set(ring+length, 128)
		set(ring+tail, (i+1)%8)
		return get(ring + 0x10)
	}
	c.region(bar, 0x6000)
	c.region(d.Function().BARs[2].Handler, 8)
	for _, reg := range []uint64{0x00, 0x14, 0x18, 0xC0, 0xC8, 0xD0, 0xD8, 0xE0, 0x100, 0x400} {
		c.act(func(v uint64) uint64 {
			set(reg, v)
			return get(reg)
		})
	}
	c.act(func(v uint64) uint64 {
		set(0x20, v&^(31<<21)|1<<21)
		return get(0x20)
	}) // the PHY
	c.act(func(v uint64) uint64 { return offer(transmit, v&^0xF_FF00) })
	c.act(func(v uint64) uint64 {
		p := append(mac[:], make([]byte, 54+v%400)...)
		w.to.Send([]ether.Frame{{Pieces: [][]byte{p}, Len: len(p)}})
		return offer(receive, 0)
	})
	return c.subject
}
