package ahci

import "math/bits"

// Kinds of DMA modes, as SET FEATURES has them above the mode's number.
const (
	modeMultiword = 0x20
	modeUltra     = 0x40
)

// identity is the answer to IDENTIFY DEVICE or IDENTIFY PACKET DEVICE (ACS-2 sections 7.17.7 and
// 7.18.6), by words.
type identity []byte

func (id identity) set(word int, v uint16) { le.PutUint16(id[2*word:], v) }

// text fills words with a string, whose bytes are swapped in pairs.
func (id identity) text(word, words int, s string) {
	for i := range 2 * words {
		id[2*word+i^1] = ' '
		if i < len(s) {
			id[2*word+i^1] = s[i]
		}
	}
}

// valid marks a word of feature bits as such.
const valid = 0x4000

// identify fills in what both kinds of drives say.
func (p *port) identify(model string) (identity, settings) {
	p.c.mu.Lock()
	s := p.settings
	p.c.mu.Unlock()
	id := identity(p.buffer[:])
	clear(id)
	id.text(10, 10, p.serial)
	id.text(23, 4, "1.0")
	id.text(27, 20, model)
	id.set(49, 0x0F00) // IORDY, LBA, DMA
	id.set(50, valid)
	id.set(53, 0x0006) // words 64 to 70 and 88 are valid
	multiword, ultra, selected := uint16(0x07), uint16(0x3F), uint16(0x100)<<(s.transferMode&7)
	if s.transferMode&modeUltra != 0 {
		ultra |= selected
	} else {
		multiword |= selected
	}
	id.set(63, multiword)
	id.set(88, ultra)
	id.set(64, 0x0003) // PIO modes 3 and 4
	for word := 65; word <= 68; word++ {
		id.set(word, 120) // cycle times in ns
	}
	id.set(76, 0x000E)  // 1.5, 3 and 6 Gbit/s
	id.set(78, 0x0040)  // software settings preservation is supported,
	id.set(79, 0x0040)  // and enabled
	id.set(80, 0x03F0)  // ATA/ATAPI-4 to ACS-2
	id.set(222, 0x103F) // SATA up to 3.0
	return id, s
}

func (p *port) identifyDisk() []byte {
	const lookAhead, writeCache, powerManagement = 1 << 6, 1 << 5, 1 << 3
	id, s := p.identify("Ringo SATA disk")
	info := p.disk.Info()
	sectors := info.Size / p.sector
	cylinders := min(sectors/(heads*sectorsPerTrack), 16383)
	id.set(0, 0x0040) // fixed
	id.set(53, 0x0007)
	for _, at := range [][3]int{{1, 3, 6}, {54, 55, 56}} { // the default geometry and the current one
		id.set(at[0], uint16(cylinders))
		id.set(at[1], heads)
		id.set(at[2], sectorsPerTrack)
	}
	le.PutUint32(id[2*57:], uint32(cylinders*heads*sectorsPerTrack))
	id.set(47, 0x8000|maxMultiple)
	id.set(59, 0x0100|uint16(s.multiple))
	le.PutUint32(id[2*60:], uint32(min(sectors, 1<<28-1)))
	le.PutUint64(id[2*100:], sectors)
	id.set(75, slots-1)
	id.set(76, 0x010E) // with NCQ
	enabled := uint16(lookAhead | writeCache | powerManagement)
	id.set(82, enabled)
	if s.writeThrough {
		enabled &^= writeCache
	}
	id.set(85, enabled)
	id.set(83, valid|0x3400) // both FLUSH commands, 48-bit addresses
	id.set(86, 0x3400)
	id.set(84, valid|0x0060) // FUA, READ LOG EXT
	id.set(87, valid|0x0060)
	sizes := uint16(valid)
	if perPhysical := info.Physical / info.Sector; perPhysical > 1 {
		sizes |= 1<<13 | uint16(bits.Len32(perPhysical)-1)
	}
	if p.sector > 512 {
		sizes |= 1 << 12
		le.PutUint32(id[2*117:], uint32(p.sector/2))
	}
	id.set(106, sizes)
	id.set(209, valid) // the first logical sector begins a physical one
	if info.Discard && !info.ReadOnly {
		id.set(105, trimBlocks)
		id.set(169, 1) // TRIM
	}
	id.set(217, 1) // it does not rotate
	return id.finish()
}

func (p *port) identifyCD() []byte {
	id, _ := p.identify("Ringo DVD-ROM")
	id.set(0, 0x85C0)  // removable CD-ROM with packets of 12 bytes
	id.set(82, 0x0218) // DEVICE RESET, PACKET, power management
	id.set(85, 0x0218)
	id.set(83, valid)
	id.set(84, valid)
	id.set(87, valid)
	return id.finish()
}

func (id identity) finish() []byte {
	id.set(255, 0xA5) // a checksum follows
	seal(id)
	return id
}

// seal sets the last byte of a page, which is 0, so that all add up to 0.
func seal(page []byte) {
	var sum byte
	for _, b := range page {
		sum += b
	}
	page[len(page)-1] = -sum
}
