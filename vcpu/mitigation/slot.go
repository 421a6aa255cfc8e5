package mitigation

import (
	"bytes"
	"fmt"
)

// Slot is the number of a room in an entry stub. Each begins with a short jump
// over the rest and the mark "RSLOT" with the number; the macro SLOT of the
// backends' assembly makes it.
type Slot uint8

// The slots. A backend need not have all of them.
const (
	None  Slot = iota
	Entry      // last before the guest: may change no register
	Exit       // before the first RET behind the guest: may change RAX, RCX, RDX
	Early      // before guest registers are loaded: may change RAX, RCX, RDX
)

// SlotSize is the size of a slot in bytes.
const SlotSize = 80

const (
	slotMark   = "RSLOT"
	opJMPShort = 0xEB
	opNOP      = 0x90
)

// head is what an empty slot begins with.
func (s Slot) head() []byte {
	return append([]byte{opJMPShort, SlotSize - 2}, slotMark+string(rune(s))...)
}

// At returns which empty slot code begins with; 0 if with none.
func At(code []byte) Slot {
	for s := Entry; s <= Early; s++ {
		if len(code) >= SlotSize && bytes.HasPrefix(code, s.head()) {
			return s
		}
	}
	return 0
}

// find gives the offset of an empty slot in the text of a stub.
func (s Slot) find(text []byte) (int, error) {
	i := bytes.Index(text, s.head())
	if i < 0 || i+SlotSize > len(text) {
		return 0, fmt.Errorf("mitigation slot %d is not in the entry stub", s)
	}
	return i, nil
}

// pad fills code up to the size of a slot: with one jump where many NOPs would
// be left.
func (s Slot) pad(code []byte) ([]byte, error) {
	at := len(code)
	if at > SlotSize {
		return nil, fmt.Errorf("mitigation slot %d: %d bytes of code for %d", s, at, SlotSize)
	}
	code = append(code, bytes.Repeat([]byte{opNOP}, SlotSize-at)...)
	if rest := SlotSize - at; rest >= 4 {
		code[at], code[at+1] = opJMPShort, byte(rest-2)
	}
	return code, nil
}
