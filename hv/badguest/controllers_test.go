package badguest

import (
	"context"
	"slices"
	"testing"

	"ringo/boot/layout"
	"ringo/devices/ahci/ahcitest"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/nvme/nvmetest"
	"ringo/hv"
	"ringo/machine"
	"ringo/memory"
	"ringo/storage/block"
	"ringo/testkit/tier"
)

// cdPort is the AHCI port of the CD drive; port 0 has a disk.
const cdPort = 1

func (g *badGuest) function(slot, n int) diskiotest.Function {
	return diskiotest.Function{Memory: g.space, MMIO: g.mmio, Config: uint64(layout.Q35ECAMBase) + uint64(slot<<15+n<<12)}
}

func (g *badGuest) port(n int) ahcitest.Port {
	return ahcitest.Port{Function: g.function(layout.LPCSlot, 2), Number: n, Base: ringsAt + memory.GPA(n)*ringsSize}
}

func (g *badGuest) nvmeQueue() nvmetest.Queue {
	return nvmetest.Queue{Function: g.function(diskSlot, 0), Base: ringsAt + 2*ringsSize, ID: 1 + g.rand.IntN(2), Size: 256}
}

// untouched is a page that is unlikely to have a frame.
func (g *badGuest) untouched() memory.GPA {
	return buffersAt + memory.GPA(g.rand.IntN(memorySize-buffersAt))&^4095
}

// abuseAHCI fills slots of a port with one command, or disturbs the port.
func (g *badGuest) abuseAHCI() {
	r := g.rand
	p := g.port(r.IntN(2))
	if p.Reg(ahcitest.PxCMD)&ahcitest.ST == 0 || p.Acknowledge()&(ahcitest.TFES|ahcitest.HBFS) != 0 {
		p.SetMaster(true)
		p.Start()
	}
	switch r.IntN(16) {
	case 0:
		p.SetHBA(ahcitest.GHC, ahcitest.HR)
	case 1:
		p.SetReg(4*r.Uint64N(16), pick(r, 0, 1, r.Uint32()))
	case 2, 3:
		p.SetReg(ahcitest.PxFB, uint32(g.untouched()))
	case 4:
		p.Stop()
	}
	c := ahcitest.Command{
		Opcode: pick[byte](r, 0x60, 0x60, 0x61, 0x61, 0x25, 0x35, 0x06, 0xEA, 0xEC, byte(r.Uint32())), Device: 0x40,
		Features: pick[uint16](r, 1, 8, 2048, 0), Count: pick[uint16](r, 1, 8, 0), LBA: pick[uint64](r, 0, 0, 1<<21-1, 1<<48-1),
	}
	if p.Number == cdPort {
		c = ahcitest.Packet([]byte{pick[byte](r, 0x28, 0x28, 0xA8, 0x46, byte(r.Uint32())), 5: 1, 7: pick[byte](r, 0, 0, 0xFF), 8: 1})
	}
	for _, b := range g.buffers(pick(r, 1, 256, ahcitest.MaxRegions)) {
		c.Regions = append(c.Regions, ahcitest.Region{At: b.GPA, Size: int(b.Len)})
	}
	slots := pick(r, 1, 32)
	for slot := range slots {
		p.Build(slot, c)
		if r.IntN(50) == 0 { // the table has the most entries that it can
			p.Put(p.Base+32*memory.GPA(slot)+2, []byte{0xFF, 0xFF})
		}
	}
	p.SetReg(ahcitest.PxSACT, 1<<slots-1)
	p.SetReg(ahcitest.PxCI, 1<<slots-1)
}

// abuseNVMe fills a queue with one command, or disturbs the controller.
func (g *badGuest) abuseNVMe() {
	r, q := g.rand, g.nvmeQueue()
	q.SetMaster(true)
	if q.Reg(nvmetest.CSTS) != nvmetest.RDY || r.IntN(16) == 0 {
		q.Enable()
	}
	q.Admin().Reap()
	completion, submission := q.Creation()
	if r.IntN(3) == 0 {
		completion.PRP[0] = pick(r, g.untouched(), g.untouched(), q.Submissions(), memorySize)
	}
	q.Admin().Submit(completion, submission)
	switch r.IntN(16) {
	case 0:
		q.SetReg(pick(r, 4*r.Uint64N(14), 0x1000+4*r.Uint64N(8)), pick(r, 0, 1, r.Uint32()))
	case 1, 2, 3:
		q.Admin().Submit(nvmetest.Command{Opcode: pick(r, 0, byte(r.IntN(13))), PRP: [2]memory.GPA{g.untouched()}, Dwords: [6]uint32{r.Uint32N(12), r.Uint32()}})
	case 4:
		q.Store(q.Config+0x40+2*r.Uint64N(0x30), 2, r.Uint64())
	}
	var pages []memory.GPA
	for _, b := range g.buffers(pick(r, 1, 2, 256)) {
		pages = append(pages, b.GPA&^4095)
	}
	c := nvmetest.IO(pick[byte](r, 0, 1, 1, 2, 2, 8, 9), 0, pick[uint64](r, 0, 0, 255|4<<32, 1<<63), pick(r, 8*len(pages), 8*len(pages), 1<<16), q.PRPs(scratchAt, pages...))
	q.Submit(slices.Repeat([]nvmetest.Command{c}, pick(r, 1, 40, 255))...)
	q.SetReg(0x1004+8*uint64(q.ID), r.Uint32N(256))
}

// TestDiskControllers abuses NVMe, AHCI and ATAPI while the host changes the medium.
func TestDiskControllers(*testing.T) {
	for seed := range tier.Pick[uint64](2, 4, 24) {
		w := newWorld(seed)
		stop := make(chan struct{})
		go w.watch(stop)
		disk := func(sector uint32) block.Disk {
			return w.disks.NewDisk("bad", badUnit, block.Info{Size: 1 << 30, Sector: sector, Physical: 4096, Cache: true, Discard: true, Zeroes: true}, nil)
		}
		w.withDisk(func() { w.must(w.bad.Stop()) })
		w.backends = func() (*machine.Backends, error) {
			return &machine.Backends{
				Disks:  []machine.Disk{{Disk: disk(512), Bus: machine.BusNVMe}, {Disk: disk(512), Bus: machine.BusSATA}},
				CDROMs: []machine.CDROM{{Medium: disk(4096)}},
			}, nil
		}
		w.bad.vm = w.newVM(w.frames, hv.Config{Name: "bad", Machine: hv.MachineRingo3, Memory: memorySize, VCPUs: 2}, badUnit, badMAC)
		g := w.bad
		for i := 1; i <= steps; i++ {
			switch n := w.rand.IntN(100); {
			case n < 65:
				w.frames.meddle.Store(n%4 == 0)
				w.on(g.vm, pick(w.rand, g.abuseAHCI, g.abuseNVMe))
			case n < 93:
				w.complete(n%2 == 0)
			case n < 96:
				w.withDisk(func() { w.must(g.ChangeMedium(0, pick(w.rand, nil, disk(512), disk(4096)))) })
			case n < 99:
				w.withDisk(func() { w.must(g.Pause(context.Background())) })
				w.call("the VM's owner", func() { w.must(g.Resume()) })
			default:
				w.withDisk(func() { w.must(g.Reset()) })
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
