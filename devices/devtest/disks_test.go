package devtest_test

import (
	"errors"
	"hash/crc32"

	"ringo/devices/ahci"
	"ringo/devices/ahci/ahcitest"
	"ringo/devices/diskio"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/dma"
	"ringo/devices/nvme"
	"ringo/devices/nvme/nvmetest"
	"ringo/memory"
)

func init() { subjects["ahci"], subjects["nvme"] = newAHCI, newNVMe }

// A disk controller's machine has a page of data, and then the driver's structures.
const structuresAt, controllerRAM = 0x1000, 0xD000

// newController returns a card whose device is made by build, and its driver's view of it.
func newController(build func(dma.Host, diskio.Backend) diskiotest.Controller) (*card, diskiotest.Function) {
	const ecam = 0xB000_0000
	c := &card{subject: newSubject(), disk: &array{diskiotest.Pattern(1, 0, 8192)}}
	c.must(c.newMachine(controllerRAM))
	d := build(dma.Host{Memory: c.space, Clock: c.clock}, diskio.Backend{Disk: c.disk})
	c.must(errors.Join(c.mmio.Add("ecam", ecam, 1<<20, c.root.ECAM()), c.root.Add(1, d.Function()), c.root.Start()))
	c.subject.device, c.subject.card, c.burst = d, c, 10
	f := diskiotest.Function{Memory: c.space, MMIO: c.mmio, Config: ecam + 1<<15}
	f.SetMaster(true)
	c.act(func(v uint64) uint64 {
		if v == 0 {
			f.EnableMessages()
		}
		return uint64(crc32.ChecksumIEEE(f.Get(0, controllerRAM)))
	})
	return c, f
}

// field takes one of the values by a byte of v.
func field[T any](v uint64, n int, values ...T) T { return values[int(v>>(8*n)&0xFF)%len(values)] }

func newAHCI() *subject {
	var controller *ahci.Controller
	c, f := newController(func(h dma.Host, b diskio.Backend) diskiotest.Controller {
		controller, _ = ahci.New(h, []ahci.Drive{{Backend: b}, {Backend: b, CDROM: true}})
		return controller
	})
	port := func(v uint64) ahcitest.Port {
		return ahcitest.Port{Function: f, Number: int(v & 1), Base: structuresAt + memory.GPA(v&1)*0x6000}
	}
	c.region(controller.Function().BARs[5].Handler, 0x200)
	c.do(func(v uint64) { port(v).Start() })
	c.do(func(v uint64) {
		if v%8 == 0 {
			controller.Change(1, c.disk)
		}
	})
	for range 2 {
		c.do(func(v uint64) {
			x := ahcitest.Command{
				Opcode: field[byte](v, 1, 0x25, 0x35, 0x60, 0x61, 0x2F, 0xC6, 0xEC, 0xEF), Device: 0x40, Count: 1,
				Features: field[uint16](v, 2, 1, 2, 0x82), LBA: field[uint64](v, 3, 0, 3, 0x10),
			}
			if v&1 != 0 {
				x = ahcitest.Packet([]byte{field[byte](v, 1, 0x03, 0x1B, 0x1E, 0x28, 0x4A, 0x5A), 1, 4: field[byte](v, 2, 0, 1, 2, 3, 0x10), 8: field[byte](v, 3, 1, 8)})
			}
			x.Regions = []ahcitest.Region{{Size: 2048}}
			port(v).Issue(field(v, 4, 0, 1), x)
		})
	}
	return c.subject
}

func newNVMe() *subject {
	var controller *nvme.Controller
	c, f := newController(func(h dma.Host, b diskio.Backend) diskiotest.Controller {
		controller = nvme.New(h, nvme.Config{Backend: b, VCPUs: 1})
		return controller
	})
	q := nvmetest.Queue{Function: f, Base: structuresAt, ID: 1, Size: 4}
	c.region(controller.Function().BARs[0].Handler, 0x40)
	c.do(func(v uint64) {
		if v%4 == 0 {
			q.Enable()
		}
		q.Create()
	})
	c.act(func(v uint64) uint64 { return uint64(len(field(v, 0, q, q.Admin()).Reap())) })
	c.do(func(v uint64) {
		q.Admin().Submit(nvmetest.Command{
			Opcode: field[byte](v, 0, 0x00, 0x02, 0x04, 0x09, 0x09, 0x0A, 0x0C),
			Dwords: [6]uint32{field[uint32](v, 1, 1, 127<<16|2, 4, 6, 0x0B), uint32(v >> 16 & 0x101)},
		})
	})
	c.do(func(v uint64) { q.Submit(nvmetest.IO(byte(v%4), uint16(v), v>>8%20, 1, [2]memory.GPA{})) })
	return c.subject
}
