package secureboot

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"ringo/api/errcode"
)

// ErrStore means that the variables cannot be changed as they are.
var ErrStore = errcode.Conflict.New("its UEFI variables cannot be changed", "start the VM, shut it down and try again; a start with secure-boot: false resets all its UEFI variables")

// The layout of OVMF's flash of 4 MiB.
const (
	flashSize     = 0x84000
	storeHeader   = 0x48 // follows the header of the firmware volume
	firstVariable = 0x64
	storeEnd      = 0x40000
	journalStart  = 0x41000 // the working block of fault-tolerant writes
	journalEnd    = 0x42000
)

// Offsets in the header of an authenticated variable, which its name and its data follow.
const (
	stateAt        = 2
	attributesAt   = 4
	nameSizeAt     = 36
	dataSizeAt     = 40
	vendorAt       = 44
	variableHeader = 60
)

// States of a variable. All others mean that it is deleted or incomplete.
const (
	stateAdded     = 0x3F
	stateReplacing = 0x3E // valid unless its successor is complete
	erased         = 0xFF
)

const (
	startID = "\xaa\x55"
	// formatted is the store's header: the GUID of authenticated variables, the size, formatted, healthy.
	formatted = "\x78\x2c\xf3\xaa\x7b\x94\x9a\x43\xa1\x80\x2e\x14\x4e\xc3\x77\x92" + "\xb8\xff\x03\x00" + "\x5a\xfe"
)

var le = binary.LittleEndian

// variable is a record of the store, without padding.
type variable []byte

func (v variable) data() []byte { return v[variableHeader+le.Uint32(v[nameSizeAt:]):] }

// is reports whether v has a vendor GUID followed by a name.
func (v variable) is(id string) bool { return string(v[vendorAt:len(v)-len(v.data())]) == id }

// appended returns a copy of v with more data. It keeps the attributes and the timestamp.
func (v variable) appended(data []byte) variable {
	next := variable(slices.Concat(v, data))
	next[stateAt] = stateAdded
	le.PutUint32(next[dataSizeAt:], uint32(len(next.data())))
	return next
}

// store is the valid records of a flash, in their order.
type store []variable

// readStore walks the records as the firmware does. The result refers to flash.
func readStore(flash []byte) (s store, err error) {
	if len(flash) != flashSize {
		return nil, fmt.Errorf("%w: their flash has %d bytes, not %d", ErrStore, len(flash), flashSize)
	}
	if !journalIsIdle(flash[journalStart:journalEnd]) || !bytes.HasPrefix(flash[storeHeader:], []byte(formatted)) {
		return nil, fmt.Errorf("%w: they are damaged, or the firmware was interrupted while it rewrote them", ErrStore)
	}
	for at := uint64(firstVariable); at+variableHeader <= storeEnd && string(flash[at:at+2]) == startID; {
		h, size := flash[at:], uint64(variableHeader)
		name, data := le.Uint32(h[nameSizeAt:]), le.Uint32(h[dataSizeAt:])
		if h[stateAt] != erased && max(name, data, le.Uint32(h[attributesAt:])) != math.MaxUint32 { // the header is complete
			size += uint64(name) + uint64(data)
			if at+size > storeEnd {
				return nil, fmt.Errorf("%w: the one at offset %#x passes the end of the store", ErrStore, at)
			}
			if h[stateAt] == stateAdded || h[stateAt] == stateReplacing {
				s = append(s, h[:size])
			}
		}
		at = aligned(at + size)
	}
	return s, nil
}

func aligned(n uint64) uint64 { return (n + 3) &^ 3 }

// journalIsIdle reports whether all fault-tolerant writes are complete. Otherwise the firmware's next
// start may replace the store by its spare copy. A flag is set by clearing its bit.
func journalIsIdle(journal []byte) bool {
	const (
		flagsAt, valid, queueAt        = 20, 0xFE, 32
		entrySize, recordSize          = 40, 40
		incomplete, countAt, privateAt = 1 << 2, 24, 32
	)
	if journal[flagsAt] != valid {
		return false
	}
	for queue := journal[queueAt:]; len(queue) >= entrySize && queue[0] != erased; {
		count, private, room := le.Uint64(queue[countAt:]), le.Uint64(queue[privateAt:]), uint64(len(queue))
		if queue[0]&incomplete != 0 || max(count, private) > room {
			return false
		}
		queue = queue[min(entrySize+count*(recordSize+private), room):]
	}
	return true
}

// find returns the record that the firmware uses for a variable, or nil.
func (s store) find(id string) (found variable) {
	for _, v := range s {
		if v.is(id) {
			found = v
			if v[stateAt] == stateAdded {
				break
			}
		}
	}
	return found
}

// with returns the store with v as the only record of a variable.
func (s store) with(id string, v variable) store {
	return append(slices.DeleteFunc(s, func(old variable) bool { return old.is(id) }), v)
}

// writeTo replaces the records of a flash, or changes nothing.
func (s store) writeTo(flash []byte) error {
	records, at := bytes.Repeat([]byte{erased}, storeEnd-firstVariable), uint64(0)
	for _, v := range s {
		if at+uint64(len(v)) > uint64(len(records)) {
			return fmt.Errorf("%w: they fill their flash; delete some in the guest", ErrStore)
		}
		at = aligned(at + uint64(copy(records[at:], v)))
	}
	copy(flash[firstVariable:], records)
	return nil
}
