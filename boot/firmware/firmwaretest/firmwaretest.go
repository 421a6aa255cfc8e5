package firmwaretest

import (
	"bytes"
	"fmt"
	"io"

	"ringo/boot/firmware"
)

// program lies at the reset vector. It prints F on the first serial port and halts.
var program = [16]byte{
	0xBA, 0xF8, 0x03, // mov dx, 3F8h
	0xB0, 'F', // mov al, 'F'
	0xEE,       // out dx, al
	0xF4,       // hlt
	0xEB, 0xFD, // jmp back to it
}

var sizes = map[string]int{
	firmware.UEFICode: 0x37_C000, firmware.UEFIVariables: 0x8_4000, firmware.SecureBootVariables: 0x8_4000,
	firmware.BIOS: 256 << 10, firmware.VGABIOS: 39 << 10,
}

// Open stands in for firmware.Open. Each file begins with its name, and is erased flash otherwise. The code of UEFI and
// of the BIOS ends with a program that prints F.
func Open(name string) (io.Reader, error) {
	if sizes[name] == 0 {
		return nil, fmt.Errorf("%w: %s", firmware.ErrMissing, name)
	}
	p := bytes.Repeat([]byte{0xFF}, sizes[name])
	copy(p, name)
	if name == firmware.UEFICode || name == firmware.BIOS {
		copy(p[len(p)-len(program):], program[:])
	}
	return bytes.NewReader(p), nil
}
