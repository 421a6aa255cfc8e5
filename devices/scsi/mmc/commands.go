package mmc

import "ringo/devices/scsi/sense"

// Operation codes (MMC-6 section 6).
const (
	opTestUnitReady    = 0x00
	opRequestSense     = 0x03
	opInquiry          = 0x12
	opModeSense6       = 0x1A
	opStartStop        = 0x1B
	opPreventRemoval   = 0x1E
	opReadCapacity     = 0x25
	opRead10           = 0x28
	opSeek             = 0x2B
	opSynchronizeCache = 0x35
	opReadSubChannel   = 0x42
	opReadTOC          = 0x43
	opGetConfiguration = 0x46
	opGetEvent         = 0x4A
	opReadDiscInfo     = 0x51
	opReadTrackInfo    = 0x52
	opModeSense10      = 0x5A
	opRead12           = 0xA8
	opReadStructure    = 0xAD
	opSetSpeed         = 0xBB
	opMechanismStatus  = 0xBD
	opReadCD           = 0xBE
)

// Reply is the result of a command: an error, data, blocks of the medium, or nothing.
type Reply struct {
	Sense        sense.Code
	Data         []byte
	First, Count uint32
	Ejected      bool // by this command
}

// upTo is a reply with as much of the data as the allocation length allows.
func upTo[N uint8 | uint16](data []byte, n N) Reply {
	return Reply{Data: data[:min(len(data), int(n))]}
}

// sized fills in the first two bytes with the length of what follows them.
func sized(data []byte) []byte {
	be.PutUint16(data, uint16(len(data)-2))
	return data
}

// Execute carries out a command, whose CDB has at least 12 bytes. Data is appended to b.
func (d *Drive) Execute(cdb, b []byte) Reply {
	last, length := d.sense, be.Uint16(cdb[7:])
	d.sense = sense.None
	switch cdb[0] { // these leave a unit attention pending
	case opRequestSense:
		data := last.Fixed()
		return upTo(append(b, data[:]...), cdb[4])
	case opInquiry:
		return inquiry(cdb, b)
	case opGetConfiguration:
		return d.configuration(cdb, b)
	case opGetEvent:
		return d.event(cdb, b)
	}
	if d.attention {
		d.attention = false
		return Reply{Sense: sense.MediumChanged}
	}
	switch cdb[0] {
	case opModeSense6, opModeSense10:
		return d.modeSense(cdb, b)
	case opStartStop:
		return d.startStop(cdb[4])
	case opPreventRemoval:
		if persistent := cdb[4]&2 != 0; !persistent {
			d.locked = cdb[4]&1 != 0
		}
		return Reply{}
	case opMechanismStatus:
		return upTo(append(b, 0, bit(d.open, 4), 0, 0, 0, 0, 0, 0), be.Uint16(cdb[8:]))
	case opSetSpeed, opSynchronizeCache:
		return Reply{}
	case opTestUnitReady, opSeek, opReadCapacity, opRead10, opRead12, opReadCD, opReadTOC,
		opReadSubChannel, opReadDiscInfo, opReadTrackInfo, opReadStructure:
		return d.access(cdb, b, length)
	}
	return Reply{Sense: sense.InvalidOpcode}
}

func bit(on bool, n int) byte {
	if on {
		return 1 << n
	}
	return 0
}

// access has the commands that need a medium.
func (d *Drive) access(cdb, b []byte, length uint16) Reply {
	switch {
	case d.open:
		return Reply{Sense: sense.TrayOpen}
	case d.blocks() == 0:
		return Reply{Sense: sense.TrayClosed}
	}
	switch cdb[0] {
	case opReadCapacity:
		return Reply{Data: be.AppendUint32(be.AppendUint32(b, d.blocks()-1), BlockSize)}
	case opRead10:
		return d.read(cdb, uint32(length))
	case opRead12:
		return d.read(cdb, be.Uint32(cdb[6:]))
	case opReadCD:
		return d.readCD(cdb)
	case opReadTOC:
		return d.toc(cdb, b)
	case opReadSubChannel: // no audio status
		return upTo(append(b, 0, 0x15, 0, 0), length)
	case opReadDiscInfo:
		return d.discInformation(cdb, b)
	case opReadTrackInfo:
		return d.trackInformation(cdb, b)
	case opReadStructure:
		return d.structure(cdb, b)
	}
	return Reply{}
}

func (d *Drive) read(cdb []byte, count uint32) Reply {
	first := be.Uint32(cdb[2:])
	if uint64(first)+uint64(count) > uint64(d.blocks()) {
		return Reply{Sense: sense.OutOfRange}
	}
	return Reply{First: first, Count: count}
}

// readCD returns user data only: an image has no headers, error correction or sub-channels.
func (d *Drive) readCD(cdb []byte) Reply {
	const anyType, mode1, userData = 0, 2, 0x10
	switch kind := cdb[1] >> 2 & 7; {
	case kind != anyType && kind != mode1:
		return Reply{Sense: sense.WrongTrackMode}
	case cdb[9] == 0 && cdb[10] == 0:
		return Reply{}
	case cdb[9] != userData || cdb[10] != 0:
		return Reply{Sense: sense.InvalidField}
	}
	return d.read(cdb, be.Uint32(cdb[5:])&0xFF_FFFF)
}

func inquiry(cdb, b []byte) Reply {
	const cdDevice, removable, vitalData = 0x05, 0x80, 1
	switch {
	case cdb[1]&vitalData == 0 && cdb[2] == 0:
		b = append(append(b, cdDevice, removable, 0, 0x32, 31, 0, 0, 0), "Ringo   DVD-ROM         1.0 "...)
	case cdb[2] == 0: // the list of pages has only itself
		b = append(b, cdDevice, 0, 0, 1, 0)
	default:
		return Reply{Sense: sense.InvalidField}
	}
	return upTo(b, be.Uint16(cdb[3:]))
}

// startStop moves the tray. An ejected medium is gone: the tray closes without it.
func (d *Drive) startStop(flags byte) Reply {
	const start, loadEject, powerCondition = 1, 2, 0xF0
	switch {
	case flags&powerCondition != 0 || flags&loadEject == 0:
	case flags&start != 0:
		d.open = false
	case d.locked:
		return Reply{Sense: sense.RemovalPrevented}
	case d.blocks() != 0:
		d.open = true
		d.ejected = true
		d.removed = true
		d.arrived = false
		return Reply{Ejected: true}
	default:
		d.open = true
	}
	return Reply{}
}

// event is GET EVENT STATUS NOTIFICATION, polled, with the class of media events.
func (d *Drive) event(cdb, b []byte) Reply {
	const polled, mediaClass, noClass, newMedia, mediaRemoval = 1, 4, 0x80, 2, 3
	length := be.Uint16(cdb[7:])
	switch {
	case cdb[1]&polled == 0:
		return Reply{Sense: sense.InvalidField}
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

func (d *Drive) modeSense(cdb, b []byte) Reply {
	const changeable, saved, allPages = 1, 3, 0x3F
	control, code, header := cdb[2]>>6, cdb[2]&allPages, 8
	if cdb[0] == opModeSense6 {
		header = 4
	}
	if control == saved {
		return Reply{Sense: sense.SavingUnsupported}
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
		return Reply{Sense: sense.InvalidField}
	case cdb[0] == opModeSense10:
		return upTo(sized(b), be.Uint16(cdb[7:]))
	}
	b[0] = byte(len(b) - 1)
	return upTo(b, cdb[4])
}

// configuration lists the drive's features (MMC-6 section 5.3).
func (d *Drive) configuration(cdb, b []byte) Reply {
	const onlyCurrent, onlyOne, profileCD, profileDVD, always = 1, 2, 0x08, 0x10, 3
	which, first := cdb[1]&3, be.Uint16(cdb[2:])
	if which > onlyOne {
		return Reply{Sense: sense.InvalidField}
	}
	dvd := bit(d.isDVD(), 0)
	cd := bit(d.blocks() != 0, 0) - dvd
	b = append(b, 0, 0, 0, 0, 0, 0, 0, cd*profileCD+dvd*profileDVD)
	for _, feature := range [][]byte{
		{0, 0x00, always, 8, 0, profileDVD, dvd, 0, 0, profileCD, cd, 0},
		{0, 0x01, 2<<2 | always, 8, 0, 0, 0, byte(d.on), 1, 0, 0, 0}, // core
		{0, 0x02, 1<<2 | always, 4, 2, 0, 0, 0},                      // morphing: events are polled
		{0, 0x03, always, 4, mechanism, 0, 0, 0},                     // removable medium
		{0, 0x10, cd | dvd, 8, 0, 0, 0x08, 0, 0, cd + 16*dvd, 1, 0},  // random readable
		{0, 0x1E, cd, 4, 0, 0, 0, 0},                                 // CD read
		{0, 0x1F, dvd, 0},                                            // DVD read
		{1, 0x00, always, 0},                                         // power management
	} {
		code := be.Uint16(feature)
		if code == first && which == onlyOne || code >= first && (which == 0 || which == onlyCurrent && feature[2]&1 != 0) {
			b = append(b, feature...)
		}
	}
	be.PutUint32(b, uint32(len(b)-4))
	return upTo(b, be.Uint16(cdb[7:]))
}
