package medium

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"ringo/storage/block"
)

// The last sector of an installed disk's bundle file is the key slot, which has the sealed key of an encrypted bundle.
// The boot loader passes it with the bundle, so the key is there before any driver runs. It is one sector, so that a
// power cut leaves the old key or the new one.
const (
	bundleRoom   = 2 << 20
	keySlotSize  = 512
	keySlotMagic = "RINGOKEY"
	keySlotStart = bundleRoom - keySlotSize
	// maxKey is what the slot has room for, behind the magic and a length of 16 bits.
	maxKey = keySlotSize - len(keySlotMagic) - 2
)

// keyIn returns the content of a key slot; nil if it has none.
func keyIn(slot []byte) []byte {
	rest, found := bytes.CutPrefix(slot, []byte(keySlotMagic))
	if !found || int(binary.LittleEndian.Uint16(rest)) > maxKey {
		return nil
	}
	return rest[2:][:binary.LittleEndian.Uint16(rest)]
}

// SplitKeySlot separates what a boot loader has passed into the bundle and the content of the key slot, which may be nil.
func SplitKeySlot(file []byte) (bundle, key []byte) {
	if len(file) < bundleRoom {
		return file, nil
	}
	key = keyIn(file[keySlotStart:bundleRoom])
	if key == nil || !Blank(file[bundleRoom:]) {
		return file, nil
	}
	return file[:keySlotStart:keySlotStart], key
}

func (m *Medium) keySlot() (fileRange, error) {
	file, err := m.bundleFile()
	if err == nil && file.size != bundleRoom {
		err = errors.New("the disk was not made of the stock image, and has no key slot")
	}
	return fileRange{file.at + keySlotStart, keySlotSize}, err
}

// Key returns the content of the key slot; nil if it is empty.
func (m *Medium) Key() ([]byte, error) {
	at, err := m.keySlot()
	if err != nil {
		return nil, err
	}
	slot := make([]byte, keySlotSize)
	_, err = block.Reader(m.disk).ReadAt(slot, int64(at.at))
	return keyIn(slot), err
}

// SetKey replaces the content of the key slot, and reads it back.
func (m *Medium) SetKey(key []byte) error {
	at, err := m.keySlot()
	if err != nil {
		return err
	}
	if len(key) > maxKey {
		return fmt.Errorf("the sealed key has %d bytes, and its slot has room for %d", len(key), maxKey)
	}
	slot := binary.LittleEndian.AppendUint16([]byte(keySlotMagic), uint16(len(key)))
	return m.writeChecked(at, append(slot, key...))
}
