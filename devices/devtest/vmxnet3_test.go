package devtest_test

import (
	"encoding/binary"

	"ringo/devices/diskio"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/dma"
	"ringo/devices/nicio"
	"ringo/devices/vmxnet3"
	"ringo/memory"
	"ringo/network/ether"
)

func init() { subjects["vmxnet3"] = newVmxnet3 }

func newVmxnet3() *subject {
	const shared, queues, transmit, receive, completions = structuresAt, 2 * structuresAt, 3 * structuresAt, 4 * structuresAt, 5 * structuresAt
	var nic *vmxnet3.NIC
	w, mac, le := &segmenting{}, ether.MAC{2, 0, 0, 0, 0, 1}, binary.LittleEndian
	c, f := newController(func(h dma.Host, _ diskio.Backend) diskiotest.Controller {
		nic, _ = vmxnet3.New(nicio.Config{Name: "nic", Link: w, MAC: mac, Memory: h.Memory, Clock: h.Clock})
		return nic
	})
	w.card, c.tells = c, true
	doorbells, registers := nic.Function().BARs[0].Handler, nic.Function().BARs[1].Handler
	c.region(doorbells, 0x20)
	c.region(registers, 0x48)
	c.do(func(v uint64) { // a command, with a configuration that has rings of 32
		for at, word := range map[memory.GPA]uint32{
			shared: 0xBABEFEE1, shared + 40: queues, shared + 60: 0x0101_0000, shared + 80: uint32(v >> 8 & 1), shared + 120: 1,
			queues + 16: transmit, queues + 32: completions, queues + 56: 32, queues + 64: 32,
			queues + 272: receive, queues + 288: completions + 512, queues + 312: 32, queues + 320: 32, queues + 328: 1,
		} {
			f.Put(at, le.AppendUint32(nil, word))
		}
		registers.Write(0x10, le.AppendUint32(nil, shared))
		registers.Write(0x18, make([]byte, 4))
		registers.Write(0x20, le.AppendUint32(nil, field[uint32](v, 0, 0xCAFE0000, 0xCAFE0000, 0xCAFE0000, 0xCAFE0002, 0xF00D0001)))
	})
	c.do(func(v uint64) {
		f.Put(transmit+memory.GPA(v%4)*16, le.AppendUint64(make([]byte, 8), 1<<44|1<<14|(60+v>>8%400)))
		doorbells.Write(0x600, make([]byte, 4))
	})
	c.do(func(v uint64) { // a restore drops the frames that wait, so there is always a buffer
		for i := range memory.GPA(32) {
			f.Put(receive+16*i, le.AppendUint64(make([]byte, 8), 1<<31|2048))
		}
		last := f.Get(completions+512+31*16+15, 1)
		p := append(mac[:], make([]byte, 54+v%400)...)
		if w.to != nil && last[0] == 0 {
			w.to.Send([]ether.Frame{{Pieces: [][]byte{p}, Len: len(p)}})
		}
	})
	return c.subject
}
