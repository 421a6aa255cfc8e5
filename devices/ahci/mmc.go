package ahci

// Packet commands (MMC-6 section 6).
const (
	mmcTestUnitReady    = 0x00
	mmcRequestSense     = 0x03
	mmcInquiry          = 0x12
	mmcModeSense6       = 0x1A
	mmcStartStop        = 0x1B
	mmcPreventRemoval   = 0x1E
	mmcReadCapacity     = 0x25
	mmcRead10           = 0x28
	mmcSeek             = 0x2B
	mmcSynchronizeCache = 0x35
	mmcReadSubChannel   = 0x42
	mmcReadTOC          = 0x43
	mmcGetConfiguration = 0x46
	mmcGetEvent         = 0x4A
	mmcReadDiscInfo     = 0x51
	mmcReadTrackInfo    = 0x52
	mmcModeSense10      = 0x5A
	mmcRead12           = 0xA8
	mmcReadStructure    = 0xAD
	mmcSetSpeed         = 0xBB
	mmcMechanismStatus  = 0xBD
	mmcReadCD           = 0xBE
)

// reply is the result of a packet command: an error, data, blocks of the medium, or nothing.
type reply struct {
	sense        uint32
	data         []byte
	first, count uint32
}

// upTo is a reply with as much of the data as the allocation length allows.
func upTo[N uint8 | uint16](data []byte, n N) reply {
	return reply{data: data[:min(len(data), int(n))]}
}

// sized fills in the first two bytes with the length of what follows them.
func sized(data []byte) []byte {
	be.PutUint16(data, uint16(len(data)-2))
	return data
}

// execute carries out a command. Data is appended to b.
func (d *cdrom) execute(cdb, b []byte) reply {
	last, length := d.sense, be.Uint16(cdb[7:])
	d.sense = 0
	switch cdb[0] { // these leave a unit attention pending
	case mmcRequestSense:
		return upTo(append(b, 0x70, 0, byte(last>>16), 0, 0, 0, 0, 10, 0, 0, 0, 0, byte(last>>8), byte(last), 0, 0, 0, 0), cdb[4])
	case mmcInquiry:
		return inquiry(cdb, b)
	case mmcGetConfiguration:
		return d.configuration(cdb, b)
	case mmcGetEvent:
		return d.event(cdb, b)
	}
	if d.attention {
		d.attention = false
		return reply{sense: senseMediumChanged}
	}
	switch cdb[0] {
	case mmcModeSense6, mmcModeSense10:
		return d.modeSense(cdb, b)
	case mmcStartStop:
		return d.startStop(cdb[4])
	case mmcPreventRemoval:
		if persistent := cdb[4]&2 != 0; !persistent {
			d.locked = cdb[4]&1 != 0
		}
		return reply{}
	case mmcMechanismStatus:
		return upTo(append(b, 0, bit(d.open, 4), 0, 0, 0, 0, 0, 0), be.Uint16(cdb[8:]))
	case mmcSetSpeed, mmcSynchronizeCache:
		return reply{}
	case mmcTestUnitReady, mmcSeek, mmcReadCapacity, mmcRead10, mmcRead12, mmcReadCD, mmcReadTOC,
		mmcReadSubChannel, mmcReadDiscInfo, mmcReadTrackInfo, mmcReadStructure:
		return d.access(cdb, b, length)
	}
	return reply{sense: senseOpcode}
}

func bit(on bool, n int) byte {
	if on {
		return 1 << n
	}
	return 0
}

// access has the commands that need a medium.
func (d *cdrom) access(cdb, b []byte, length uint16) reply {
	switch {
	case d.open:
		return reply{sense: senseTrayOpen}
	case d.blocks() == 0:
		return reply{sense: senseTrayClosed}
	}
	switch cdb[0] {
	case mmcReadCapacity:
		return reply{data: be.AppendUint32(be.AppendUint32(b, d.blocks()-1), blockSize)}
	case mmcRead10:
		return d.read(cdb, uint32(length))
	case mmcRead12:
		return d.read(cdb, be.Uint32(cdb[6:]))
	case mmcReadCD:
		return d.readCD(cdb)
	case mmcReadTOC:
		return d.toc(cdb, b)
	case mmcReadSubChannel: // no audio status
		return upTo(append(b, 0, 0x15, 0, 0), length)
	case mmcReadDiscInfo:
		return d.discInformation(cdb, b)
	case mmcReadTrackInfo:
		return d.trackInformation(cdb, b)
	case mmcReadStructure:
		return d.structure(cdb, b)
	}
	return reply{}
}

func (d *cdrom) read(cdb []byte, count uint32) reply {
	first := be.Uint32(cdb[2:])
	if uint64(first)+uint64(count) > uint64(d.blocks()) {
		return reply{sense: senseRange}
	}
	return reply{first: first, count: count}
}

// readCD returns user data only: an image has no headers, error correction or sub-channels.
func (d *cdrom) readCD(cdb []byte) reply {
	const anyType, mode1, userData = 0, 2, 0x10
	switch kind := cdb[1] >> 2 & 7; {
	case kind != anyType && kind != mode1:
		return reply{sense: senseTrackMode}
	case cdb[9] == 0 && cdb[10] == 0:
		return reply{}
	case cdb[9] != userData || cdb[10] != 0:
		return reply{sense: senseField}
	}
	return d.read(cdb, be.Uint32(cdb[5:])&0xFF_FFFF)
}

func inquiry(cdb, b []byte) reply {
	const cdDevice, removable, vitalData = 0x05, 0x80, 1
	switch {
	case cdb[1]&vitalData == 0 && cdb[2] == 0:
		b = append(append(b, cdDevice, removable, 0, 0x32, 31, 0, 0, 0), "Ringo   DVD-ROM         1.0 "...)
	case cdb[2] == 0: // the list of pages has only itself
		b = append(b, cdDevice, 0, 0, 1, 0)
	default:
		return reply{sense: senseField}
	}
	return upTo(b, be.Uint16(cdb[3:]))
}

// startStop moves the tray. An ejected medium is gone: the tray closes without it.
func (d *cdrom) startStop(flags byte) reply {
	const start, loadEject, powerCondition = 1, 2, 0xF0
	switch {
	case flags&powerCondition != 0 || flags&loadEject == 0:
	case flags&start != 0:
		d.open = false
	case d.locked:
		return reply{sense: senseLocked}
	case d.blocks() != 0:
		d.open = true
		d.ejected = true
		d.removed = true
		d.arrived = false
	default:
		d.open = true
	}
	return reply{}
}

// event is GET EVENT STATUS NOTIFICATION, polled, with the class of media events.
func (d *cdrom) event(cdb, b []byte) reply {
	const polled, mediaClass, noClass, newMedia, mediaRemoval = 1, 4, 0x80, 2, 3
	length := be.Uint16(cdb[7:])
	switch {
	case cdb[1]&polled == 0:
		return reply{sense: senseField}
	case cdb[4]&(1<<mediaClass) == 0:
		return upTo(sized(append(b, 0, 0, noClass, 1<<mediaClass)), length)
	}
	code, present := byte(0), d.blocks() != 0
	switch {
	case length <= 4: // the header alone takes no event away
	case d.removed:
		code, present, d.removed = mediaRemoval, false, false
	case d.arrived:
		code, d.arrived = newMedia, false
	}
	return upTo(sized(append(b, 0, 0, mediaClass, 1<<mediaClass, code, bit(present, 1)|bit(d.open, 0), 0, 0)), length)
}

// mechanism says: a tray that can eject and be locked.
const mechanism = 1<<5 | 1<<3 | 1<<0

func (d *cdrom) modeSense(cdb, b []byte) reply {
	const changeable, saved, allPages = 1, 3, 0x3F
	control, code, header := cdb[2]>>6, cdb[2]&allPages, 8
	if cdb[0] == mmcModeSense6 {
		header = 4
	}
	if control == saved {
		return reply{sense: senseNotSaved}
	}
	b = append(b, make([]byte, header)...)
	for _, page := range [][]byte{
		{0x01, 10, 0, 5, 11: 0}, // error recovery
		{0x1A, 10, 11: 0},       // power condition
		// Capabilities: it reads CD-R, CD-RW and DVD-ROM, at 52 times the speed of a CD.
		{0x2A, 20, 0x0B, 0, 0x70, 0, mechanism | bit(d.locked, 1), 0, 0x23, 0xC0, 14: 0x23, 0xC0, 21: 0},
	} {
		if code != allPages && code != page[0] {
			continue
		}
		if control == changeable {
			clear(page[2:])
		}
		b = append(b, page...)
	}
	switch {
	case len(b) == header:
		return reply{sense: senseField}
	case cdb[0] == mmcModeSense10:
		return upTo(sized(b), be.Uint16(cdb[7:]))
	}
	b[0] = byte(len(b) - 1)
	return upTo(b, cdb[4])
}

// configuration lists the drive's features (MMC-6 section 5.3).
func (d *cdrom) configuration(cdb, b []byte) reply {
	const onlyCurrent, onlyOne, profileCD, profileDVD, always = 1, 2, 0x08, 0x10, 3
	which, first := cdb[1]&3, be.Uint16(cdb[2:])
	if which > onlyOne {
		return reply{sense: senseField}
	}
	dvd := bit(d.isDVD(), 0)
	cd := bit(d.blocks() != 0, 0) - dvd
	b = append(b, 0, 0, 0, 0, 0, 0, 0, cd*profileCD+dvd*profileDVD)
	for _, feature := range [][]byte{
		{0, 0x00, always, 8, 0, profileDVD, dvd, 0, 0, profileCD, cd, 0},
		{0, 0x01, 2<<2 | always, 8, 0, 0, 0, 7, 1, 0, 0, 0},         // core: Serial ATAPI
		{0, 0x02, 1<<2 | always, 4, 2, 0, 0, 0},                     // morphing: events are polled
		{0, 0x03, always, 4, mechanism, 0, 0, 0},                    // removable medium
		{0, 0x10, cd | dvd, 8, 0, 0, 0x08, 0, 0, cd + 16*dvd, 1, 0}, // random readable
		{0, 0x1E, cd, 4, 0, 0, 0, 0},                                // CD read
		{0, 0x1F, dvd, 0},                                           // DVD read
		{1, 0x00, always, 0},                                        // power management
	} {
		code := be.Uint16(feature)
		if code == first && which == onlyOne || code >= first && (which == 0 || which == onlyCurrent && feature[2]&1 != 0) {
			b = append(b, feature...)
		}
	}
	be.PutUint32(b, uint32(len(b)-4))
	return upTo(b, be.Uint16(cdb[7:]))
}
