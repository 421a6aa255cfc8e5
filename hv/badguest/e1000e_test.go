package badguest

import (
	"context"
	"testing"

	"ringo/boot/layout"
	"ringo/hv"
	"ringo/machine"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/testkit/tier"
)

var e1000eMAC = ether.MAC{2, 0, 0, 0, 0, 5}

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
	to := pick(r, goodMAC, broadcast, outsideMAC)
	frame := append(append(append(to[:], e1000eMAC[:]...), 8, 0, 0x45), make([]byte, 60)...)
	frame[23], frame[46] = 6, 0x50 // TCP
	w.must(v.space.WriteAt(frame, scratchAt))
	w.must(v.space.WriteAt(table, ringsAt))
	set(rctl, 0x803A|pick[uint32](r, 0, 3<<16, 1<<10))
	set(tctl, 2)
	set(ring, uint32(base))
	set(ring+8, uint32(16*n))
	set(ring+0x10, 0)
	set(ring+0x18, uint32(pick(r, n-1, n-1, 2, n+1)))
}

// TestE1000e has frames arrive, by a foreign thread, at whatever a guest makes of its rings.
func TestE1000e(*testing.T) {
	for seed := range tier.Pick[uint64](2, 8, 8) {
		w := newWorld(seed)
		stop := make(chan struct{})
		go w.watch(stop)
		w.model = machine.ModelE1000e
		v := w.newVM(w.frames, hv.Config{Name: "intel", Machine: hv.MachineRingo3, Memory: 128 * mib, VCPUs: 2}, badUnit, e1000eMAC)
		for i := range steps {
			w.frames.meddle.Store(w.rand.IntN(4) == 0)
			w.on(v, func() { w.abuseE1000e(v) })
			for range pick(w.rand, 1, 4, 600) {
				w.receive(e1000eMAC, make([]byte, pick(w.rand, 46, 1500)))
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
