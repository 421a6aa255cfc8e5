package packet

import "encoding/binary"

// Tag returns the tag control information: priority in the upper four bits, the
// VLAN in the others. A frame without a tag has 0 and false.
func (p *Packet) Tag() (tci uint16, ok bool) {
	if p.Network == HeaderSize {
		return 0, false
	}
	return binary.BigEndian.Uint16(p.Head[HeaderSize:]), true
}

// Untag removes the tag, if there is one.
func (p *Packet) Untag() {
	if p.Network == HeaderSize {
		return
	}
	copy(p.Head[TagSize:], p.Head[:12])
	p.move(TagSize)
}

// Retag gives the frame this tag, instead of its own if it has one.
func (p *Packet) Retag(tci uint16) {
	if p.Network == HeaderSize {
		p.move(-TagSize)
		copy(p.Head, p.Head[TagSize:TagSize+12])
		binary.BigEndian.PutUint16(p.Head[12:], TypeVLAN)
	}
	binary.BigEndian.PutUint16(p.Head[HeaderSize:], tci)
}

// move lets Head begin by so many bytes later, with all that counts from there.
func (p *Packet) move(by int) {
	end := p.start + len(p.Head)
	p.start += by
	p.Head = p.room[p.start:end]
	p.Len -= by
	p.Network -= by
	if p.Checksum {
		p.CsumStart -= uint16(by)
	}
	if p.HeaderLen != 0 {
		p.HeaderLen -= uint16(by)
	}
}
