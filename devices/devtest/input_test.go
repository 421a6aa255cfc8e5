package devtest_test

import (
	"encoding/binary"
	"errors"
	"time"

	"ringo/devices"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/i8042"
	"ringo/devices/xhci"
	"ringo/memory"
)

func init() {
	subjects["ps2"] = func() *subject { return newPS2(false) }
	subjects["ps2 with motion"] = func() *subject { return newPS2(true) }
	subjects["xhci"] = newXHCI
}

// newPS2 has the keyboard and the mouse behind their controller. Motion that waits is not saved,
// so a mouse that moves goes on like its copy only if it is restored too.
func newPS2(motion bool) *subject {
	s := newSubject()
	d := i8042.New(s.told(1))
	d.Connect(unpaced{s.clock, 4 * time.Millisecond}, s.line(), s.line())
	s.device, s.tells = d, motion
	data, command := d.Data(), d.Command()
	s.region(data, 1)
	s.region(command, 1)
	s.do(func(v uint64) {
		command.Write(0, []byte{0x60})
		data.Write(0, []byte{0x07 | uint8(v)&0x40}) // both interrupts, with or without translation
	})
	s.do(func(v uint64) {
		data.Write(0, []byte{field[byte](v, 0, 0xF4, 0xED, 0xF0, 0, 1, 2, 0xF2, 0xF5, 0xFE, 0xFF)})
	})
	s.do(func(v uint64) {
		wheel := []byte{0xF3, 200, 0xF3, 100, 0xF3, 80}
		for _, b := range field(v, 0, []byte{0xF4}, wheel, []byte{0xF2}, []byte{0xE8}, []byte{0xE9}, []byte{0xEB}, []byte{0xE6 + uint8(v>>8%26)}) {
			command.Write(0, []byte{0xD4})
			data.Write(0, []byte{b})
		}
	})
	s.act(func(v uint64) (all uint64) {
		s.clock.advance(1)
		for range v%4 + 1 {
			var p [2]byte
			command.Read(0, p[:1])
			data.Read(0, p[1:])
			all = all<<16 | devices.Value(p[:])
		}
		return all
	})
	s.do(func(v uint64) { d.Key(field(v, 2, 0x1E, 0xE048, 0xE11D, uint16(v)), v&1 != 0) })
	if motion {
		s.do(func(v uint64) { d.Move(int(int16(v)), int(int8(v>>16)), int(int8(v>>24)), uint8(v>>32)) })
	}
	return s
}

// Where the xHCI driver has its structures. Each ring begins with ringTRBs TRBs, behind which is
// the number of those that the driver has produced or consumed.
const (
	usbContexts, usbTable, usbOutput, usbInput, usbBuffer = 0x000, 0x080, 0x100, 0x200, 0x300
	usbEvents, usbCommands, usbControl, usbReports        = 0x400, 0x600, 0x800, 0xA00
	usbRAM, ringTRBs                                      = 0x1000, 16
)

// usbDriver drives the tablet in slot 1. All that it knows is in the guest's memory.
type usbDriver struct{ diskiotest.Function }

func (d usbDriver) set(reg, v uint64) { d.Store(d.BAR(0)+reg, 4, v) }

func (d usbDriver) put(at uint64, v ...uint64) {
	var p []byte
	for _, x := range v {
		p = binary.LittleEndian.AppendUint64(p, x)
	}
	d.Put(memory.GPA(at), p)
}

func (d usbDriver) count(ring uint64) uint64 {
	return devices.Value(d.Get(memory.GPA(ring+ringTRBs*16), 8))
}

func (d usbDriver) push(ring, kind, parameter, length, flags uint64) {
	n := d.count(ring)
	d.put(ring+n%ringTRBs*16, parameter, (kind<<10|flags|(n/ringTRBs+1)%2)<<32|length)
	d.put(ring+ringTRBs*16, n+1)
	if (n+1)%ringTRBs == ringTRBs-1 {
		d.push(ring, 6, ring, 0, 2) // a link that toggles the cycle
	}
}

// position is where the next TRB of a ring goes, as a dequeue pointer.
func (d usbDriver) position(ring uint64) uint64 {
	n := d.count(ring)
	return ring + n%ringTRBs*16 | (n/ringTRBs+1)%2
}

func (d usbDriver) command(kind, parameter, flags uint64) {
	d.push(usbCommands, kind, parameter, 0, 1<<24|flags)
	d.set(0x2000, 0)
}

// enumerate resets the controller and brings the tablet to the configured state.
func (d usbDriver) enumerate() {
	d.set(0x40, 2)
	d.Put(0, make([]byte, usbRAM))
	d.put(usbContexts+8, usbOutput)
	d.put(usbTable, usbEvents, ringTRBs)
	for _, w := range [][2]uint64{
		{0x70, usbContexts}, {0x58, usbCommands | 1}, {0x1028, 1}, {0x1038, usbEvents}, {0x1030, usbTable}, {0x1020, 2},
		{0x40, 5}, {0x440, 1 << 4},
	} {
		d.set(w[0], w[1])
	}
	d.put(usbInput+0x20, 1<<48) // the root port
	d.put(usbInput+0x48, usbControl|1)
	d.put(usbInput+0x88, usbReports|1)
	d.command(9, 0, 0)
	d.put(usbInput, 3<<32)
	d.command(11, usbInput, 0)
	d.put(usbInput, 9<<32)
	d.command(12, usbInput, 0)
}

// handle consumes the events, and gives what the controller has written.
func (d usbDriver) handle() uint64 {
	d.set(0x1020, 3)
	for range ringTRBs {
		if at := d.position(usbEvents); uint64(d.Get(memory.GPA(at&^1+12), 1)[0]&1) == at&1 {
			d.put(usbEvents+ringTRBs*16, d.count(usbEvents)+1)
		}
	}
	d.set(0x1038, d.position(usbEvents)&^1|8)
	return checksum(d.Memory, 0, usbRAM)
}

func newXHCI() *subject {
	const ecam, interrupt, in = 0xB000_0000, 1 << 5, 1 << 16
	c := &card{subject: newSubject()}
	check(c.newMachine(usbRAM))
	x := xhci.New(c.space, c.clock)
	check(errors.Join(c.mmio.Add("ecam", ecam, 1<<20, c.root.ECAM()), c.root.Add(1, x.Function()), c.root.Start()))
	c.subject.device, c.subject.card, c.burst = x, c, 20
	d := usbDriver{diskiotest.Function{Memory: c.space, MMIO: c.mmio, Config: ecam + 1<<15}}
	d.SetMaster(true)
	c.region(x.Function().BARs[0].Handler, 0x80)
	c.do(func(v uint64) {
		if v == 0 {
			d.EnableMessages()
		}
		if v%4 == 0 {
			d.enumerate()
		}
	})
	c.act(func(uint64) uint64 { return d.handle() })
	c.act(func(v uint64) uint64 { // a register of the controller, the port or the interrupter
		reg := field[uint64](v, 4, 0x44, 0x58, 0x440, 0x1020, 0x1024, 0x1038)
		if v%4 == 0 {
			d.set(reg, v>>2)
		}
		return d.Load(d.BAR(0)+reg, 4)
	})
	c.do(func(v uint64) { // reset or stop an endpoint, or set its dequeue pointer; seldom any command
		d.command(14+v>>8%3, d.position(field[uint64](v, 0, usbControl, usbReports)), field[uint64](v, 0, 1, 3)<<16)
		if v>>16%4 == 3 {
			d.command(9+v>>24%15, usbInput, v&(1<<9))
		}
	})
	c.do(func(v uint64) { // a control transfer, perhaps only its first stage
		setup := field[uint64](v, 0, 18<<48|0x0100_0680, 0x0001_0900, 0x7D00_0A21, 6<<48|0x01A1, 1<<48|0x02A1, 1<<48|0x0880, 0xFF00)
		d.push(usbControl, 2, setup, 8, 1<<6)
		if v>>8%4 != 3 {
			d.set(0x2004, 1)
		}
		if v>>16%4 != 3 {
			if setup>>48 != 0 {
				d.push(usbControl, 3, usbBuffer, setup>>48, in)
			}
			d.push(usbControl, 4, 0, 0, interrupt)
			d.set(0x2004, 1)
		}
	})
	c.do(func(uint64) {
		d.push(usbReports, 1, usbBuffer+0x80, 8, interrupt)
		d.set(0x2004, 3)
	})
	for range 2 {
		c.do(func(v uint64) {
			if x.Point(uint16(v), uint16(v>>16), uint8(v>>32), int8(v>>40&1)) {
				c.tell(1)
			}
		})
	}
	return c.subject
}
