package devtest_test

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"ringo/devices"
	"ringo/devices/acpigpe"
	"ringo/devices/devtest"
	"ringo/devices/flash"
	"ringo/devices/fwcfg"
	"ringo/devices/vmgenid"
	"ringo/memory"
	"ringo/memory/memorytest"
)

func init() {
	subjects["acpigpe"] = newGPE
	subjects["flash"] = newFlash
	subjects["fwcfg"] = newFirmwareConfig
	subjects["vmgenid"] = newGenerationID
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// checksum returns the CRC-32 of the first n bytes of memory at an address.
func checksum(m memory.Guest, at memory.GPA, n int) uint64 {
	p := make([]byte, n)
	check(m.ReadAt(p, at))
	return uint64(crc32.ChecksumIEEE(p))
}

func newSpace(slot memory.Slot) *memory.Space {
	space, err := memory.NewSpace(memorytest.NewArenaOver(make([]byte, memory.Page2M)), nil, []memory.Slot{slot}, 0)
	check(err)
	return space
}

func newGPE() *subject {
	s := newSubject()
	d := acpigpe.New(s.line())
	s.device = d
	s.region(devices.Bytes(d), acpigpe.Size)
	s.do(func(v uint64) { d.Raise(int(v % 64)) })
	return s
}

// newFlash has its content only in the device's state, as in a snapshot.
func newFlash() *subject {
	const base, size = 1 << 20, 2 * flash.BlockSize
	s := newSubject()
	space := newSpace(memory.Slot{Name: "flash", GPA: base, Size: size, ReadOnly: true})
	d := flash.New(space, base, size, s.told(1))
	check(d.Load(bytes.Repeat([]byte{0x5A}, size)))
	s.device, s.burst = d, 10
	s.region(d, size)
	s.do(func(v uint64) { // one cycle, or both of an erase
		for _, b := range field(v, 0, []byte{0x10}, []byte{0x40}, []byte{0x20}, []byte{0x20, 0xD0}, []byte{0xD0}, []byte{0x70}, []byte{0xFF}) {
			d.Write(v>>8%size, []byte{b})
		}
	})
	s.act(func(uint64) uint64 { return checksum(space, base, size) })
	return s
}

func newFirmwareConfig() *subject {
	const ram, descriptorAt = 1 << 10, 0x3F0
	s := newSubject()
	s.ram, s.burst = devtest.NewMemory(ram), 100
	d := fwcfg.New(fwcfg.Config{Memory: s.ram, VCPUs: 2, LateNames: []string{"late"}, Late: func() fwcfg.Files {
		s.tell(1)
		return fwcfg.Files{"late": []byte("the final content")}
	}})
	d.Load(fwcfg.Files{"early": bytes.Repeat([]byte("0123456"), 100), "late": make([]byte, 40)})
	s.device = d
	item := func(v uint64) uint16 {
		return field[uint16](v, 0, 0x00, 0x01, 0x05, 0x19, 0x20, 0x20, 0x20, 0x21, 0x22)
	}
	be := binary.BigEndian
	s.region(d, 12)
	s.do(func(v uint64) { d.Write(0, binary.LittleEndian.AppendUint16(nil, item(v))) })
	s.act(func(uint64) uint64 {
		var p [1]byte
		d.Read(1, p[:])
		return uint64(p[0])
	})
	s.do(func(v uint64) { d.Write(4, be.AppendUint32(nil, uint32(v&1))) })
	s.act(func(v uint64) uint64 { // DMA: read or skip, with or without a selection
		control := uint32(item(v))<<16 | field[uint32](v, 1, 2, 2, 4, 8|2, 8|4, 16)
		descriptor := be.AppendUint64(be.AppendUint32(be.AppendUint32(nil, control), uint32(v>>16%50+1)), v>>32%ram)
		check(s.ram.WriteAt(descriptor, descriptorAt))
		d.Write(8, be.AppendUint32(nil, descriptorAt))
		return checksum(s.ram, 0, ram)
	})
	return s
}

func newGenerationID() *subject {
	const at = 1 << 20
	s := newSubject()
	space := newSpace(memory.Slot{Name: "ram", Size: 4096})
	d, err := vmgenid.New(space, at, vmgenid.ID{1}, s.told(1))
	check(err)
	s.device, s.burst = d, 10
	s.do(func(v uint64) { check(d.Change(vmgenid.ID{0: uint8(v), 15: uint8(v >> 8)})) })
	s.act(func(uint64) uint64 { return checksum(space, at, len(vmgenid.ID{})) })
	return s
}
