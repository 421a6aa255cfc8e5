package scsi

import (
	"bytes"
	"math"

	"ringo/devices/scsi/sense"
	"ringo/storage/block"
)

// Mode pages.
const (
	modeErrorRecovery = 0x01
	modeCaching       = 0x08
	modeControl       = 0x0A
	modeAll           = 0x3F
)

// The values of a page that MODE SENSE can ask for.
const (
	currentValues = iota
	changeableValues
	defaultValues
	savedValues
)

// writeCacheEnabled is the only bit that a guest can change. It is in the third byte of the caching page.
const writeCacheEnabled = 1 << 2

// appendModePage appends nothing for a page that the disk lacks.
func (u *Unit) appendModePage(b []byte, code, values byte) []byte {
	const reorderAtWill = 1 << 4
	switch code {
	case modeErrorRecovery:
		return append(b, []byte{code, 10, 11: 0}...)
	case modeCaching:
		if values == currentValues && u.writeThrough.Load() {
			return append(b, []byte{code, 18, 19: 0}...)
		}
		return append(b, []byte{code, 18, writeCacheEnabled, 19: 0}...)
	case modeControl:
		if values == changeableValues {
			return append(b, []byte{code, 10, 11: 0}...)
		}
		return append(b, []byte{code, 10, 0, reorderAtWill, 11: 0}...)
	}
	return b
}

// modeHeader is the length of the header of the mode parameters.
func modeHeader(opcode byte) int {
	if opcode == opModeSense6 || opcode == opModeSelect6 {
		return 4
	}
	return 8
}

func (u *Unit) modeSense(t *Task) Outcome {
	const noBlockDescriptor, allSubpages = 1 << 3, 0xFF
	const takesFUA, writeProtected = 1 << 4, 1 << 7
	values, code, subpage := t.CDB[2]>>6, t.CDB[2]&modeAll, t.CDB[3]
	switch {
	case values == savedValues:
		return t.fail(sense.SavingUnsupported)
	case subpage != 0 && subpage != allSubpages:
		return t.fail(sense.InvalidField)
	}
	header := modeHeader(t.CDB[0])
	data := append(t.scratch[:0], make([]byte, header)...)
	if t.CDB[1]&noBlockDescriptor == 0 {
		data = be.AppendUint32(data, uint32(min(u.blocks.Load(), math.MaxUint32)))
		data = be.AppendUint32(data, 1<<u.shift)
	}
	pagesAt := len(data)
	for _, page := range [...]byte{modeErrorRecovery, modeCaching, modeControl} {
		if code == page || code == modeAll {
			data = u.appendModePage(data, page, values)
		}
	}
	if len(data) == pagesAt {
		return t.fail(sense.InvalidField)
	}
	traits := byte(takesFUA)
	if u.readOnly {
		traits |= writeProtected
	}
	data[header-1] = byte(pagesAt - header)
	if t.CDB[0] == opModeSense6 {
		data[0], data[2] = byte(len(data)-1), traits
		return t.answer(data, int(t.CDB[4]))
	}
	data[1], data[3] = byte(len(data)-2), traits
	return t.answer(data, int(be.Uint16(t.CDB[7:])))
}

// modeSelect turns the write cache on or off. Turning it off flushes it.
func (u *Unit) modeSelect(t *Task, r *block.Request) Outcome {
	const pageFormat, savePages = 1 << 4, 1 << 0
	header, size := modeHeader(t.CDB[0]), int(be.Uint16(t.CDB[7:]))
	if t.CDB[0] == opModeSelect6 {
		size = int(t.CDB[4])
	}
	switch {
	case t.CDB[1]&(pageFormat|savePages) != pageFormat || size > len(t.scratch):
		return t.fail(sense.InvalidField)
	case size == 0:
		return Done
	case size < header:
		return t.fail(sense.ParameterLength)
	}
	data, failure := t.parameters(size)
	if data == nil {
		return failure
	}
	pagesAt := header + int(data[header-1]) // block descriptors are skipped: they cannot change the size
	if pagesAt > size {
		return t.fail(sense.ParameterLength)
	}
	writeThrough, why := u.readModePages(data[pagesAt:])
	if why != sense.None {
		return t.fail(why)
	}
	u.writeThrough.Store(writeThrough)
	if !writeThrough {
		return Done
	}
	r.Op = block.Flush
	return Submit
}

// readModePages refuses pages in which anything but the write cache differs from the current values.
func (u *Unit) readModePages(pages []byte) (writeThrough bool, why sense.Code) {
	const savable = 0x80
	writeThrough = u.writeThrough.Load()
	for len(pages) > 0 {
		if len(pages) < 2 || len(pages) < 2+int(pages[1]) {
			return false, sense.ParameterLength
		}
		size := 2 + int(pages[1])
		page := pages[:size]
		pages = pages[size:]
		page[0] &^= savable
		if page[0] == modeCaching && size > 2 {
			writeThrough = page[2]&writeCacheEnabled == 0
			page[2] |= writeCacheEnabled
		}
		var room [32]byte
		if !bytes.Equal(page, u.appendModePage(room[:0], page[0], defaultValues)) {
			return false, sense.InvalidParameter
		}
	}
	return writeThrough, sense.None
}
