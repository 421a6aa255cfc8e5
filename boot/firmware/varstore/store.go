package varstore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"unicode/utf16"

	"ringo/api/errcode"
)

// ErrStore means that the variables cannot be changed as they are.
var ErrStore = errcode.Conflict.New("its UEFI variables cannot be changed", "start the VM, shut it down and try again; a start with secure-boot: false resets all its UEFI variables")

// FlashSize is the size of the variables' part of OVMF's flash of 4 MiB.
const FlashSize = 0x84000

// The layout of that part.
const (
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

// Variable is a record of the store, without padding.
type Variable []byte

// Data returns the variable's value.
func (v Variable) Data() []byte { return v[variableHeader+le.Uint32(v[nameSizeAt:]):] }

// Is reports whether v has a vendor GUID followed by a name.
func (v Variable) Is(id string) bool { return string(v[vendorAt:len(v)-len(v.Data())]) == id }

// Appended returns a copy of v with more data. It keeps the attributes and the timestamp.
func (v Variable) Appended(data []byte) Variable {
	next := Variable(slices.Concat(v, data))
	next[stateAt] = stateAdded
	le.PutUint32(next[dataSizeAt:], uint32(len(next.Data())))
	return next
}

// Store is the valid records of a flash, in their order.
type Store []Variable

// Read walks the records as the firmware does. The result refers to flash.
func Read(flash []byte) (s Store, err error) {
	if len(flash) != FlashSize {
		return nil, fmt.Errorf("%w: their flash has %d bytes, not %d", ErrStore, len(flash), FlashSize)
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

// Find returns the record that the firmware uses for a variable, or nil.
func (s Store) Find(id string) (found Variable) {
	for _, v := range s {
		if v.Is(id) {
			found = v
			if v[stateAt] == stateAdded {
				break
			}
		}
	}
	return found
}

// With returns the store with v as the only record of a variable.
func (s Store) With(id string, v Variable) Store {
	return append(slices.DeleteFunc(s, func(old Variable) bool { return old.Is(id) }), v)
}

// set returns the store with a value for a variable that needs no authentication.
func (s Store) set(id string, data []byte) Store {
	const nonVolatileAtRuntime, guidSize = 7, 16
	v := make(Variable, vendorAt)
	copy(v, startID)
	le.PutUint32(v[attributesAt:], nonVolatileAtRuntime)
	le.PutUint32(v[nameSizeAt:], uint32(len(id)-guidSize))
	return s.With(id, append(v, id...).Appended(data))
}

// Global returns the ID of one of UEFI's global variables: their vendor's GUID, and the name.
func Global(name string) string {
	return "\x61\xdf\xe4\x8b\xca\x93\xd2\x11\xaa\x0d\x00\xe0\x98\x03\x2b\x8c" + string(encodeText(name))
}

// encodeText returns a text in UTF-16, with its terminator.
func encodeText(text string) (encoded []byte) {
	for _, c := range utf16.Encode([]rune(text + "\x00")) {
		encoded = le.AppendUint16(encoded, c)
	}
	return encoded
}

// Write replaces the records of a flash, or changes nothing.
func (s Store) Write(flash []byte) error {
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
