package badguest

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"ringo/boot/layout"
	"ringo/hv"
	"ringo/machine"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/testkit/tier"
)

var emulatedMAC = ether.MAC{2, 0, 0, 0, 0, 5}

// abuseE1000e is one action of a guest against that NIC.
func (w *world) abuseE1000e(v *vm) {
	const (
		configuration                       = uint64(layout.Q35ECAMBase) + nicSlot<<15
		ctrl, rctl, tctl, receive, transmit = 0, 0x100, 0x400, 0x2800, 0x3800
		ram                                 = 128 * mib
	)
	r, bar := w.rand, make([]byte, 4)
	v.mmio.Write(configuration+4, []byte{pick[byte](r, 7, 7, 7, 7, 3)})
	v.mmio.Read(configuration+0x10, bar)
	set := func(reg uint64, value uint32) { v.mmio.Write(uint64(le.Uint32(bar))+reg, le.AppendUint32(nil, value)) }
	switch r.IntN(8) {
	case 0, 1:
		set(ctrl, 1<<26)
		return
	case 2:
		for range 20 {
			set(r.Uint64N(0x6000)&^3, r.Uint32())
		}
		return
	}
	ring, n := pick[uint64](r, receive, transmit), pick(r, 8, 256, 8192)
	base := pick[memory.GPA](r, ringsAt, ringsAt, ringsAt, ringsAt, ram-mib, 0xF0000, layout.PCILowBase)
	at := pick[uint64](r, scratchAt, scratchAt, buffersAt, buffersAt, ringsAt, 0, ram-1, 1<<64-1)
	stride := pick[uint64](r, 0, 0, 4096, 2*mib)
	// Length and command: a whole frame, one without an end, TCP segmentation, or anything.
	rest := pick(r, 0x0900_05EA, 0x0900_003C, 0x0000_FFFF, 0x2D10_FFFF, r.Uint64())
	table := le.AppendUint64(le.AppendUint64(nil, at), pick[uint64](r, 1, 32, 1460)<<48|0x2400_0000)
	for i := range uint64(n - 1) {
		table = le.AppendUint64(le.AppendUint64(table, at+i*stride%(ram-buffersAt)), rest)
	}
	w.must(v.space.WriteAt(tcpFrame(r), scratchAt))
	w.must(v.space.WriteAt(table, ringsAt))
	set(rctl, 0x803A|pick[uint32](r, 0, 3<<16, 1<<10))
	set(tctl, 2)
	set(ring, uint32(base))
	set(ring+8, uint32(16*n))
	set(ring+0x10, 0)
	set(ring+0x18, uint32(pick(r, n-1, n-1, 2, n+1)))
}

// abuseVmxnet3 is one action of a guest against that NIC.
func (w *world) abuseVmxnet3(v *vm) {
	const (
		configuration   = uint64(layout.Q35ECAMBase) + nicSlot<<15
		ram             = 128 * mib
		shared, queues  = ringsAt, ringsAt + 0x1000
		transmit, first = ringsAt + mib, ringsAt + 2*mib
		second, sent    = ringsAt + 3*mib, ringsAt + 4*mib
		received        = ringsAt + 5*mib
	)
	r, bars := w.rand, make([]byte, 8)
	v.mmio.Write(configuration+4, []byte{pick[byte](r, 7, 7, 7, 7, 3)})
	v.mmio.Read(configuration+0x10, bars)
	doorbells, registers := uint64(le.Uint32(bars)), uint64(le.Uint32(bars[4:]))
	put := func(at memory.GPA, words ...uint64) {
		p, _ := binary.Append(nil, le, words)
		w.must(v.space.WriteAt(p, at))
	}
	if r.IntN(8) == 0 {
		for range 20 {
			write(v.mmio, pick(r, doorbells, doorbells+0x600, registers)+8*r.Uint64N(9), 4, pick(r, 0xCAFE0000+r.Uint64N(12), 0xF00D0001, r.Uint64()))
		}
		return
	}
	n := pick[uint64](r, 32, 256, 4096)
	elsewhere := func(usual uint64) uint64 {
		return pick(r, usual, usual, usual, usual, usual, ram-mib, transmit, uint64(layout.PCILowBase))
	}
	at, stride := pick[uint64](r, scratchAt, scratchAt, buffersAt, buffersAt, ringsAt, ram-1, 1<<64-1), pick[uint64](r, 0, 0, 4096, 2*mib)
	fill := func(ring memory.GPA, word uint64) {
		var descriptors []uint64
		for i := range n {
			descriptors = append(descriptors, at+i*stride%(ram-buffersAt), word)
		}
		put(ring, descriptors...)
	}
	// Each has the generation 1: a whole frame, one without an end, TCP segmentation into single bytes, or anything.
	fill(transmit, 1<<14|pick(r, 1<<44|1514, 1<<44|60, 0, 1<<44|3<<42|54<<32|1<<18, r.Uint64()))
	fill(first, 1<<31|pick[uint64](r, 2048, 2048, 1, 0))
	fill(second, 1<<31|1<<14|pick[uint64](r, 4096, 1))
	w.must(v.space.WriteAt(tcpFrame(r), scratchAt))
	put(shared, 0xBABEFEE1, 0, 0, r.Uint64N(8), 0, queues, 0, 1<<56|1<<48)
	put(shared+120, 0x1F)
	put(queues+16, transmit, 0, elsewhere(sent), 0, 0, n, n)
	put(queues+256+16, first, elsewhere(second), elsewhere(received), 0, 0, n<<32|n, 2*n)
	for _, access := range [][2]uint64{{0x20, 0xCAFE0002}, {0x10, shared}, {0x18, 0}, {0x20, 0xCAFE0000}} {
		write(v.mmio, registers+access[0], 4, access[1])
	}
	write(v.mmio, doorbells+0x600, 4, 0)
}

func tcpFrame(r *rand.Rand) []byte {
	to := pick(r, goodMAC, broadcast, outsideMAC)
	frame := append(append(append(to[:], emulatedMAC[:]...), 8, 0, 0x45), make([]byte, 60)...)
	frame[23], frame[46] = 6, 0x50 // TCP
	return frame
}

func TestE1000e(*testing.T)  { testNIC(machine.ModelE1000e, (*world).abuseE1000e) }
func TestVmxnet3(*testing.T) { testNIC(machine.ModelVmxnet3, (*world).abuseVmxnet3) }

// testNIC has frames arrive, by a foreign thread, at whatever a guest makes of its rings.
func testNIC(model machine.Model, abuse func(*world, *vm)) {
	for seed := range tier.Pick[uint64](2, 8, 8) {
		w := newWorld(seed)
		stop := make(chan struct{})
		go w.watch(stop)
		w.model = model
		v := w.newVM(w.frames, hv.Config{Name: string(model), Machine: hv.MachineRingo3, Memory: 128 * mib, VCPUs: 2}, badUnit, emulatedMAC)
		for i := range steps {
			w.frames.meddle.Store(w.rand.IntN(4) == 0)
			w.on(v, func() { abuse(w, v) })
			for range pick(w.rand, 1, 4, 600) {
				w.receive(emulatedMAC, make([]byte, pick(w.rand, 46, 1500)))
			}
			if i%50 == 49 {
				w.withDisk(func() {
					w.must(v.Pause(context.Background()))
					w.must(v.Resume())
					w.must(v.Reset())
				})
				w.checkNeighbour()
			}
		}
		w.withDisk(func() { w.must(v.Stop()) })
		if n := v.Config().Budget.Used(); n != 0 {
			w.broken("the VM is off and has %d bytes charged", n)
		}
		w.end()
		close(stop)
	}
}
