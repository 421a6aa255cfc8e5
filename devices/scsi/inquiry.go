package scsi

import (
	"cmp"

	"ringo/devices/scsi/sense"
)

// The first byte of all INQUIRY data: the peripheral qualifier and the device type.
const (
	typeDisk   = 0x00
	typeCDROM  = 0x05
	typeAbsent = 0x7F // the target has no such unit
)

// Pages of vital product data.
const (
	pageList            = 0x00
	pageSerial          = 0x80
	pageIdentification  = 0x83
	pageBlockLimits     = 0xB0
	pageCharacteristics = 0xB1
	pageProvisioning    = 0xB2
)

// pageHeader is the length of a page's header.
const pageHeader = 4

// inquiry answers for a unit, which is nil if the target lacks it.
func inquiry(u *Unit, t *Task) Outcome {
	const vitalData = 1
	flags, page, allocation := t.CDB[1], t.CDB[2], int(be.Uint16(t.CDB[3:]))
	switch {
	case flags&^vitalData != 0 || flags == 0 && page != 0:
		return t.fail(sense.InvalidField)
	case flags == 0:
		return t.answer(u.appendStandardData(t.scratch[:0]), allocation)
	case u == nil:
		return t.fail(sense.NoSuchUnit)
	}
	data := u.appendPage(append(t.scratch[:0], u.deviceType(), page, 0, 0), page)
	if data == nil {
		return t.fail(sense.InvalidField)
	}
	be.PutUint16(data[2:], uint16(len(data)-pageHeader))
	return t.answer(data, allocation)
}

func (u *Unit) deviceType() byte {
	switch {
	case u == nil:
		return typeAbsent
	case u.drive != nil:
		return typeCDROM
	}
	return typeDisk
}

func (u *Unit) appendStandardData(b []byte) []byte {
	const (
		size                  = 96
		removable             = 0x80
		versionSPC3           = 5
		hierarchicalLUNs      = 0x10
		responseFormat        = 2
		commandQueuing        = 2
		descriptorsAt         = 58
		sam4, spc3, sbc3, mmc = 0x0080, 0x0300, 0x04C0, 0x04E0
	)
	b = append(b, make([]byte, size)...)
	b[0], b[2] = u.deviceType(), versionSPC3
	b[3], b[4] = hierarchicalLUNs|responseFormat, size-5
	b[7] = commandQueuing
	var id Identity
	if u != nil {
		id = u.identity
	}
	product, commandSet := "Virtual disk", uint16(sbc3)
	if b[0] == typeCDROM {
		b[1], product, commandSet = removable, "DVD-ROM", mmc
	}
	putPadded(b[8:16], cmp.Or(id.Vendor, "Ringo"))
	putPadded(b[16:32], cmp.Or(id.Product, product))
	putPadded(b[32:36], "1.0")
	for i, standard := range [...]uint16{sam4, spc3, commandSet} {
		be.PutUint16(b[descriptorsAt+2*i:], standard)
	}
	return b
}

func putPadded(field []byte, text string) {
	for i := copy(field, text); i < len(field); i++ {
		field[i] = ' '
	}
}

// appendPage appends the body of a page to its header. It returns nil if the unit lacks the page.
func (u *Unit) appendPage(b []byte, page byte) []byte {
	isDisk := u.drive == nil
	switch {
	case page == pageList && isDisk:
		return append(b, pageList, pageSerial, pageIdentification, pageBlockLimits, pageCharacteristics, pageProvisioning)
	case page == pageList:
		return append(b, pageList, pageSerial, pageIdentification)
	case page == pageSerial:
		return append(b, u.identity.Serial...)
	case page == pageIdentification:
		return u.appendDesignators(b)
	case page == pageBlockLimits && isDisk:
		return u.appendBlockLimits(b)
	case page == pageCharacteristics && isDisk:
		const nonRotating = 1
		return append(be.AppendUint16(b, nonRotating), make([]byte, 58)...)
	case page == pageProvisioning && isDisk:
		return u.appendProvisioning(b)
	}
	return nil
}

// appendDesignators gives the serial number as a vendor-specific designator, as Proxmox does. So a disk from there keeps its
// name in /dev/disk/by-id. Guests prefer the WWN if there is one.
func (u *Unit) appendDesignators(b []byte) []byte {
	const codeBinary, codeASCII, vendorSpecific, naa = 1, 2, 0, 3
	id := &u.identity
	b = append(append(b, codeASCII, vendorSpecific, 0, byte(len(id.Serial))), id.Serial...)
	if len(id.WWN) != 0 {
		b = append(append(b, codeBinary, naa, 0, byte(len(id.WWN))), id.WWN...)
	}
	return b
}

func (u *Unit) appendBlockLimits(b []byte) []byte {
	const size, writeSameNeedsCount = 64, 1
	info := u.disk().Info()
	granularity := u.blocksPerPhysical(&info)
	b = append(b, make([]byte, size-len(b))...)
	b[4] = writeSameNeedsCount
	be.PutUint16(b[6:], uint16(granularity))
	if unmaps(&info) {
		be.PutUint32(b[20:], maxRange>>u.shift)
		be.PutUint32(b[24:], maxUnmapDescriptors)
		be.PutUint32(b[28:], granularity)
	}
	be.PutUint64(b[36:], maxRange>>u.shift)
	return b
}

// appendProvisioning does not promise that unmapped blocks read as zeroes: a discard leaves them undefined.
func (u *Unit) appendProvisioning(b []byte) []byte {
	const byUnmap, byWriteSame16, byWriteSame10, thin = 0x80, 0x40, 0x20, 2
	if info := u.disk().Info(); unmaps(&info) {
		return append(b, 0, byUnmap|byWriteSame16|byWriteSame10, thin, 0)
	}
	return append(b, 0, 0, 0, 0)
}
