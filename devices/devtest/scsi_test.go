package devtest_test

import (
	"encoding/binary"
	"slices"

	"ringo/devices/diskio"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/dma"
	"ringo/devices/pvscsi"
	"ringo/devices/scsi"
	"ringo/devices/virtio"
	"ringo/devices/virtio/scsihost"
	"ringo/memory"
)

func init() {
	subjects["pvscsi"], subjects["virtio/scsihost"] = newPVSCSI, newCard("brb", newVirtioSCSI)
}

// newSCSIBus has a disk at target 0, and a CD drive at target 1.
func newSCSIBus(b diskio.Backend) *scsi.Bus {
	bus, err := scsi.NewBus([]scsi.Config{{Backend: b}, {Target: 1, Backend: b, CDROM: true}})
	if err != nil {
		panic(err)
	}
	return bus
}

func newVirtioSCSI(c *card, h virtio.Host) (*virtio.Device, error) {
	c.disk = &array{make([]byte, 1<<12)}
	return scsihost.New(h, scsihost.Config{Name: "scsi", Bus: newSCSIBus(diskio.Backend{Disk: c.disk}), Queues: 1})
}

// noStall lets the guest go on during a reset.
type noStall struct{}

func (noStall) Begin()    {}
func (noStall) BeginNow() {}
func (noStall) End()      {}

func newPVSCSI() *subject {
	const state, requests, completions, sense = structuresAt, 2 * structuresAt, 3 * structuresAt, 4 * structuresAt
	var adapter *pvscsi.Adapter
	c, f := newController(func(h dma.Host, b diskio.Backend) diskiotest.Controller {
		adapter = pvscsi.New(h, pvscsi.Config{Bus: newSCSIBus(b), Stall: noStall{}})
		return adapter
	})
	le, bar := binary.LittleEndian, adapter.Function().BARs[0].Handler
	set := func(register uint64, v uint32) { bar.Write(register, le.AppendUint32(nil, v)) }
	c.region(bar, 0x10)
	c.do(func(v uint64) { set(field[uint64](v, 0, 0x100C, 0x2010), uint32(v>>8)) })
	c.do(func(v uint64) { // a command of the adapter, with the arguments that set up the rings
		set(0, field[uint32](v, 0, 3, 3, 3, 1, 4, 5, 6))
		for word := range slices.Chunk([]byte{0: 1, 4: 1, 8: state >> 12, 16: requests >> 12, 272: completions >> 12, 527: 0}, 4) {
			set(4, le.Uint32(word))
		}
	})
	for range 3 {
		c.do(func(v uint64) {
			request := []byte{
				0: byte(v >> 32), 17: 8, 25: sense >> 8, 32: 18,
				40: field[byte](v, 0, 0x00, 0x03, 0x1B, 0x28, 0x2A, 0x35), 44: field[byte](v, 1, 0, 0, 2), 48: 1, 67: field[byte](v, 2, 0, 0, 1, 2),
			}
			next := le.Uint32(f.Get(state, 4))
			f.Put(requests+memory.GPA(next%32)*128, request)
			f.Put(state, le.AppendUint32(nil, next+1))
			set(0x4018, 0)
		})
	}
	return c.subject
}
