package inflate

import (
	"bytes"
	"encoding/binary"
	"hash/adler32"
)

var le = binary.LittleEndian

// Decoder holds the tables of a block, 18 KiB. The zero value is ready for use, by one goroutine at a time.
type Decoder struct {
	literals, distances code
	fixed               bool // they are the fixed codes

	src, dst []byte
	in, out  int    // in passes the end of src when bits has zeroes from there
	bits     uint64 // the next bits of the input, from the lowest
	count    uint   // of those
}

// Zlib decodes the zlib stream at the start of src, and returns the length of its content. ok is false
// unless the stream is valid and dst has room for it. All of dst may be overwritten.
func (d *Decoder) Zlib(dst, src []byte) (n int, ok bool) {
	const deflate, presetDictionary = 8, 0x20
	if len(src) < 2 || src[0]&0x8F != deflate || src[1]&presetDictionary != 0 || binary.BigEndian.Uint16(src)%31 != 0 {
		return 0, false
	}
	n, used, ok := d.Deflate(dst, src[2:])
	sum := src[2+used:]
	return n, ok && len(sum) >= 4 && binary.BigEndian.Uint32(sum) == adler32.Checksum(dst[:n])
}

// Deflate decodes a bare stream, without zlib's framing. It also returns how many bytes of src it used.
func (d *Decoder) Deflate(dst, src []byte) (n, used int, ok bool) {
	d.src = src
	d.dst = dst
	d.in = 0
	d.out = 0
	d.bits = 0
	d.count = 0
	for last := false; !last; {
		last = d.take(1) == 1
		switch d.take(2) {
		case 0:
			ok = d.stored()
		case 1:
			ok = d.fixedCodes() && d.symbols()
		case 2:
			ok = d.dynamicCodes() && d.symbols()
		default:
			ok = false
		}
		if !ok || d.used() > len(src) {
			return 0, 0, false
		}
	}
	return d.out, d.used(), true
}

// used counts the bytes from which bits were taken.
func (d *Decoder) used() int { return d.in - int(d.count/8) }

// fill makes at least 56 bits available.
func (d *Decoder) fill() {
	for ; d.count < 56; d.in, d.count = d.in+1, d.count+8 {
		if d.in < len(d.src) {
			d.bits |= uint64(d.src[d.in]) << d.count
		}
	}
}

func (d *Decoder) take(n uint) int {
	d.fill()
	v := int(d.bits & (1<<n - 1))
	d.bits, d.count = d.bits>>n, d.count-n
	return v
}

// stored copies a block without compression.
func (d *Decoder) stored() bool {
	d.take(d.count % 8)
	length, complement := d.take(16), d.take(16)
	at := d.used()
	if length != complement^0xFFFF || length > len(d.src)-at || length > len(d.dst)-d.out {
		return false
	}
	d.out += copy(d.dst[d.out:], d.src[at:at+length])
	d.in, d.bits, d.count = at+length, 0, 0
	return true
}

// fixedCodes selects the codes of RFC 1951, section 3.2.6.
func (d *Decoder) fixedCodes() bool {
	if !d.fixed {
		of := func(bits uint8, symbols int) []uint8 { return bytes.Repeat([]uint8{bits}, symbols) }
		lengths := bytes.Join([][]uint8{of(8, 144), of(9, 112), of(7, 24), of(8, 8)}, nil)
		d.fixed = d.literals.build(lengths, literalOrLength) && d.distances.build(of(5, 32), distance)
	}
	return d.fixed
}

// dynamicCodes reads the codes of a block (section 3.2.7).
func (d *Decoder) dynamicCodes() bool {
	d.fixed = false
	literals, distances, stated := 257+d.take(5), 1+d.take(5), 4+d.take(4)
	order := [...]uint8{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}
	var ofLengths [len(order)]uint8
	for _, symbol := range order[:stated] {
		ofLengths[symbol] = uint8(d.take(3))
	}
	if literals > 286 || distances > 30 || !d.literals.build(ofLengths[:], literal) {
		return false
	}
	lengths := make([]uint8, 0, 286+30)
	for len(lengths) < literals+distances {
		d.fill()
		e := d.literals.table[d.bits&tableMask]
		d.take(e.codeBits())
		length, repeat := uint8(0), 1
		switch symbol := e.value(); {
		case e == 0 || symbol == 16 && len(lengths) == 0:
			return false
		case symbol < 16:
			length = uint8(symbol)
		case symbol == 16:
			length, repeat = lengths[len(lengths)-1], 3+d.take(2)
		case symbol == 17:
			repeat = 3 + d.take(3)
		default:
			repeat = 11 + d.take(7)
		}
		if len(lengths)+repeat > literals+distances {
			return false
		}
		for range repeat {
			lengths = append(lengths, length)
		}
	}
	return d.literals.build(lengths[:literals], literalOrLength) && d.distances.build(lengths[literals:], distance)
}

// symbols decodes a block up to its end. The state is in local variables, which stay in registers.
func (d *Decoder) symbols() bool {
	dst := d.dst
	out := d.out
	bits := d.bits
	count := d.count
	for {
		// A length and its distance take at most 48 bits.
		if in := d.in; in+8 <= len(d.src) {
			bits |= le.Uint64(d.src[in:in+8]) << (count & 63)
			d.in, count = in+int(63-count)>>3, count|56
		} else {
			d.bits, d.count = bits, count
			d.fill()
			bits, count = d.bits, d.count
		}
		e := d.literals.table[bits&tableMask]
		if e&isLiteral != 0 && out+4 <= len(dst) {
			for end := out + 4; e&isLiteral != 0 && out < end; out++ {
				dst[out] = byte(e.value())
				bits, count = bits>>e.codeBits(), count-e.codeBits()
				e = d.literals.table[bits&tableMask]
			}
			continue
		}
		if e == 0 {
			e = d.literals.search(bits)
		}
		bits, count = bits>>e.codeBits(), count-e.codeBits()
		if e&isRange == 0 {
			if e&isLiteral == 0 || out == len(dst) {
				d.out, d.bits, d.count = out, bits, count
				return e&isEnd != 0
			}
			dst[out] = byte(e.value())
			out++
			continue
		}
		length := e.value() + int(bits&(1<<e.extraBits()-1))
		bits, count = bits>>e.extraBits(), count-e.extraBits()

		if e = d.distances.table[bits&tableMask]; e == 0 {
			if e = d.distances.search(bits); e == 0 {
				return false
			}
		}
		bits >>= e.codeBits()
		from := out - e.value() - int(bits&(1<<e.extraBits()-1))
		bits, count = bits>>e.extraBits(), count-e.codeBits()-e.extraBits()

		end := out + length
		switch {
		case from < 0 || end > len(dst):
			return false
		case out-from >= 16 && end+16 <= len(dst): // what it writes beyond end is replaced later
			for ; out < end; out, from = out+16, from+16 {
				*(*[16]byte)(dst[out : out+16]) = [16]byte(dst[from : from+16])
			}
		case length <= 16:
			for ; out < end; out, from = out+1, from+1 {
				dst[out] = dst[from]
			}
		default:
			for out < end {
				out += copy(dst[out:end], dst[from:out])
			}
		}
		out = end
	}
}
