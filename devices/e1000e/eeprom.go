package e1000e

import "ringo/network/ether"

// eeprom is the NIC's NVM, which the guest cannot change.
type eeprom [64]uint16

const (
	eepromStart, eepromDone = 1, 2 // in EERD and EEWR
	eepromSum               = 0xBABA
)

// newEEPROM describes a NIC without manageability, wake-up or option ROM.
func newEEPROM(mac ether.MAC) eeprom {
	const software, checksum = 0x30, 0x3F
	e := eeprom{
		le.Uint16(mac[0:]), le.Uint16(mac[2:]), le.Uint16(mac[4:]),
		0x03: 0x0420, 0x04: 0xFFFF, 0x05: 0x2010, 0x06: 0xFFFF, 0x07: 0xFFFF, // compatibility, and version 2.1
		0x0A: 0x026B, 0x0C: vendorID, 0x0D: deviceID, 0x0F: 0x8058, // initialization control 1 and 2
		0x1B: (vectors - 1) << 7,
		0x2F: 0xFFFF, // no vital product data
	}
	for i := software; i < checksum; i++ {
		e[i] = 0xFFFF
	}
	rest := uint16(eepromSum)
	for _, word := range e {
		rest -= word
	}
	e[checksum] = rest
	return e
}

// read is what EERD holds after v was written to it.
func (e *eeprom) read(v uint32) uint32 {
	address := v & 0xFFFC
	if v&eepromStart == 0 {
		return address
	}
	return uint32(e[address>>2%uint32(len(e))])<<16 | address | eepromDone
}

// eepromControl is what EEC shows after v was written to it: 128 bytes that have been loaded, and
// a grant for each request.
func eepromControl(v uint32) uint32 {
	const pins, request, present, loaded = 0x37, 1 << 6, 1 << 8, 1 << 9
	return v&(pins|request) | v&request<<1 | present | loaded
}
