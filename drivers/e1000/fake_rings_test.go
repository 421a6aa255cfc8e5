package e1000

import (
	"encoding/binary"
	"slices"
	"sync/atomic"

	"ringo/drivers/dma"
	"ringo/network/nettest"
)

// Registers of the first queue. The next queue's registers are 100H further on.
const (
	rdbal, rdlen, srrctl, rdh, rdt, rxdctl = 0x2800, 0x2808, 0x280C, 0x2810, 0x2818, 0x2828
	tdbal, tdlen, tdh, tdt, txdctl, tarc   = 0x3800, 0x3808, 0x3810, 0x3818, 0x3828, 0x3840
)

var le, be = binary.LittleEndian, binary.BigEndian

// next takes the descriptor at the head of the ring whose registers begin at base.
func (f *fake) next(base uint32) []byte {
	head := base + rdh - rdbal
	at := uint64(f.regs[base+4])<<32 | uint64(f.regs[base]) + 16*uint64(f.regs[head])
	f.regs[head] = (f.regs[head] + 1) % (f.regs[base+8] / 16)
	return f.machine.Mem.At(at, 16)
}

// read gives a copy of the bytes of a transmit descriptor.
func (f *fake) read(d []byte) (data []byte) {
	for at, n := le.Uint64(d), uint64(le.Uint16(d[8:])); n > 0; {
		part := min(n, 4096-at%4096)
		data = append(data, f.machine.Mem.At(at, int(part))...)
		at, n = at+part, n-part
	}
	return data
}

// transmit goes through the rings of frames to send. f.mu is held.
func (f *fake) transmit() {
	for queue := range uint32(4) {
		at, context := queue<<8, &f.contexts[queue]
		if f.device.Product == product82574L {
			context = &f.contexts[0]
			if queue > 0 && f.regs[tarc+at]&(1<<10) == 0 {
				continue
			}
		}
		for !f.stopped && f.regs[regTCTL]&tctlEN != 0 && f.regs[tdh+at] != f.regs[tdt+at] {
			d := f.next(tdbal + at)
			if d[10]>>4&1 == 0 { // DTYP
				*context = slices.Clone(d)
				continue
			}
			f.partial[queue] = append(f.partial[queue], f.read(d)...)
			if d[11]&1 != 0 { // EOP
				for _, frame := range f.finish(f.partial[queue], d, *context) {
					if n := len(frame); n >= 17 && n < 60 && f.regs[regTCTL]&tctlPSP != 0 {
						frame = append(frame, make([]byte, 60-n)...)
						f.padded++
					}
					f.sent, f.by = append(f.sent, frame), append(f.by, int(queue))
				}
				f.partial[queue] = nil
			}
			if d[11]&8 != 0 { // RS
				dma.View[atomic.Uint64](d)[1].Or(1 << 32)
			}
		}
	}
}

// offloads is what a data descriptor and its context ask for.
type offloads struct {
	ip, ipSum, ipEnd int // where the IP header, its checksum and its end are
	start, sum       int // the same of TCP or UDP
	cut, ipv4, tcp   bool
	header, payload  int
}

func (f *fake) offloadsOf(d, c []byte) (o offloads) {
	if f.igbFake == nil {
		return offloads{
			ip: int(c[0]), ipSum: int(c[1]), ipEnd: int(le.Uint16(c[2:])) + 1, start: int(c[4]), sum: int(c[5]),
			cut: d[11]&c[11]&4 != 0, ipv4: c[11]&2 != 0, tcp: c[11]&1 != 0, header: int(c[13]), payload: int(le.Uint32(c[8:]) & 0xFFFFF),
		}
	}
	o.ip = int(le.Uint16(c) >> 9)
	o.start = o.ip + int(le.Uint16(c)&0x1FF)
	o.ipSum, o.ipEnd, o.sum = o.ip+10, o.start, o.start+6
	o.cut, o.ipv4, o.tcp = d[11]&0x80 != 0, c[9]&4 != 0, c[9]>>3&3 == 1
	o.header, o.payload = o.start+int(c[13]), int(le.Uint32(d[12:])>>14)
	if o.tcp {
		o.sum = o.start + 16
	}
	return o
}

// finish makes the frames for the wire.
func (f *fake) finish(data, d, c []byte) (frames [][]byte) {
	if d[13]&2 == 0 { // TXSM
		return [][]byte{data}
	}
	o := f.offloadsOf(d, c)
	if !o.cut {
		be.PutUint16(data[o.sum:], ^nettest.Sum(data[o.start:]))
		return [][]byte{data}
	}
	if !o.tcp || o.header+o.payload != len(data) {
		panic("the context does not fit the frame")
	}
	f.cut++
	mss := int(le.Uint16(c[14:]))
	add := func(field []byte, n int) { be.PutUint16(field, be.Uint16(field)+uint16(n)) }
	for part := range slices.Chunk(data[o.header:], mss) {
		s := slices.Concat(data[:o.header], part)
		if o.ipv4 {
			add(s[o.ip+2:], len(s)-o.ip)
			add(s[o.ip+4:], len(frames))
		} else {
			add(s[o.ip+4:], len(s)-o.ip-40)
		}
		if d[13]&1 != 0 { // IXSM
			be.PutUint16(s[o.ipSum:], ^nettest.Sum(s[o.ip:o.ipEnd]))
		}
		be.PutUint32(s[o.start+4:], be.Uint32(s[o.start+4:])+uint32(len(frames)*mss))
		be.PutUint16(s[o.sum:], ^nettest.Sum(append(be.AppendUint16(nil, uint16(len(s)-o.start)), s[o.start:]...)))
		frames = append(frames, s)
	}
	return frames
}

// extended reports whether receive descriptors have their status first.
func (f *fake) extended() bool { return f.igbFake != nil || f.regs[0x5008]&(1<<15) != 0 }

// queueOf is where RSS puts a frame of TCP.
func (f *fake) queueOf(frame []byte) uint32 {
	const mrqc, reta, rssrk, pcsd = 0x5818, 0x5C00, 0x5C80, 1 << 13
	mode, field, shift := uint32(1), uint32(1<<18), 7
	if f.igbFake != nil {
		mode, field, shift = 2, 1<<21, 0
	}
	if be.Uint16(frame[12:]) == 0x0800 {
		field = 1 << 16
	}
	if f.regs[mrqc]&(7|field) != mode|field || f.regs[regRXCSUM]&pcsd == 0 || !f.extended() {
		return 0
	}
	var key []byte
	for i := range uint32(10) {
		key = le.AppendUint32(key, f.regs[rssrk+4*i])
	}
	entry := nettest.RSS(key, frame) % 128
	return f.regs[reta+entry&^3] >> (entry % 4 * 8) & 0xFF >> shift
}

// arrive puts a frame into memory, and reports whether there was room. Without EOP in its status
// the frame is still to go on.
func (f *fake) arrive(data []byte, status, errors byte) bool {
	const lpe, rlpml = 1 << 5, 0x5004
	f.mu.Lock()
	defer f.mu.Unlock()
	if fcs := len(data) + 4; fcs > 1522 && f.regs[regRCTL]&lpe == 0 || f.igbFake != nil && fcs > int(f.regs[rlpml]) {
		return true
	}
	queue := f.queueOf(data)
	at, parts := queue<<8, slices.Collect(slices.Chunk(data, 2048))
	size := f.regs[rdlen+at] / 16
	if f.regs[regRCTL]&rctlEN == 0 || int((f.regs[rdt+at]+size-f.regs[rdh+at])%size) < len(parts) {
		f.cause(icrRXO)
		return false
	}
	for i, part := range parts {
		d, says := f.next(rdbal+at), [2]uint64{1, 0}
		if i == len(parts)-1 {
			says = [2]uint64{uint64(status), uint64(errors)}
		}
		copy(f.machine.Mem.At(le.Uint64(d), len(part)), part)
		word := uint64(len(part)) | says[0]<<32 | says[1]<<40
		if f.extended() {
			word = says[0] | says[1]<<24 | uint64(len(part))<<32
		}
		dma.View[atomic.Uint64](d)[1].Store(word)
	}
	if f.igbFake != nil {
		f.received(queue)
	}
	f.cause(icrRXT0 | 1<<(20+queue))
	return true
}
