package mmc

import "ringo/devices/scsi/sense"

// A medium is a finished disc with one session of one data track.

const (
	dataTrack = 0x14 // ADR and CONTROL
	leadOut   = 0xAA
)

// appendAddress appends a block's number, or its time in minutes, seconds and frames.
func appendAddress(b []byte, lba uint32, msf bool) []byte {
	if !msf {
		return be.AppendUint32(b, lba)
	}
	frames := min(uint64(lba)+150, 256*60*75-1)
	return append(b, 0, byte(frames/75/60), byte(frames/75%60), byte(frames%75))
}

// toc is READ TOC/PMA/ATIP.
func (d *Drive) toc(cdb, b []byte) Reply {
	const tracks, sessions, raw = 0, 1, 2
	msf, format, track := cdb[1]&2 != 0, cdb[2]&0xF, cdb[6]
	if format == tracks {
		format = cdb[9] >> 6 // where SFF-8020 has it
	}
	b = append(b, 0, 0, 1, 1)
	switch {
	case format == tracks && (track <= 1 || track == leadOut):
		if track != leadOut {
			b = appendAddress(append(b, 0, dataTrack, 1, 0), 0, msf)
		}
		b = appendAddress(append(b, 0, dataTrack, leadOut, 0), d.blocks(), msf)
	case format == sessions:
		b = appendAddress(append(b, 0, dataTrack, 1, 0), 0, msf)
	case format == raw && !d.isDVD():
		b = append(b, 1, dataTrack, 0, 0xA0, 0, 0, 0, 0, 1, 0, 0) // the first track
		b = append(b, 1, dataTrack, 0, 0xA1, 0, 0, 0, 0, 1, 0, 0) // the last
		b = appendAddress(append(b, 1, dataTrack, 0, 0xA2, 0, 0, 0), d.blocks(), true)
		b = appendAddress(append(b, 1, dataTrack, 0, 1, 0, 0, 0), 0, true)
	default:
		return Reply{Sense: sense.InvalidField}
	}
	return upTo(sized(b), be.Uint16(cdb[7:]))
}

func (d *Drive) discInformation(cdb, b []byte) Reply {
	const complete, unrestricted = 0x0E, 0x20
	if cdb[1]&7 != 0 {
		return Reply{Sense: sense.InvalidField}
	}
	b = append(b, []byte{2: complete, 1, 1, 1, 1, unrestricted, 33: 0}...)
	return upTo(sized(b), be.Uint16(cdb[7:]))
}

func (d *Drive) trackInformation(cdb, b []byte) Reply {
	const byBlock = 0
	if n := be.Uint32(cdb[2:]); cdb[1]&3 == byBlock && n >= d.blocks() || cdb[1]&3 != byBlock && n != 1 {
		return Reply{Sense: sense.InvalidField}
	}
	b = append(b, []byte{2: 1, 1, 0, dataTrack & 0xF, 1, 35: 0}...)
	be.PutUint32(b[24:], d.blocks())
	return upTo(sized(b), be.Uint16(cdb[7:]))
}

// structure is READ DISC STRUCTURE, with the defined part of a DVD's physical format, and its
// copyright information.
func (d *Drive) structure(cdb, b []byte) Reply {
	const physical, copyright, firstSector = 0, 1, 0x30000
	switch {
	case !d.isDVD():
		return Reply{Sense: sense.IncompatibleFormat}
	case cdb[1]&0xF != 0 || cdb[6] != 0 || cdb[7] > copyright:
		return Reply{Sense: sense.InvalidField}
	case cdb[7] == physical: // DVD-ROM of 120 mm with one embossed layer
		b = be.AppendUint32(append(b, 0, 0, 0, 0, 0x01, 0x0F, 0x01, 0), firstSector)
		b = be.AppendUint32(b, min(d.blocks()-1, 0xFF_FFFF-firstSector)+firstSector)
	}
	return upTo(sized(append(b, 0, 0, 0, 0, 0, 0, 0, 0)), be.Uint16(cdb[8:]))
}
