package pvscsirom

import (
	"encoding/binary"
	"slices"
	"sync"

	"ringo/boot/pe"
)

// Image returns the content of the ROM, which must not be changed.
var Image = sync.OnceValues(func() ([]byte, error) {
	driver, err := efiImage()
	if err != nil {
		return nil, err
	}
	return withHeaders(driver), nil
})

const pageSize = 4096

// efiImage returns the driver as a PE file: a page of headers, and a page of code.
func efiImage() ([]byte, error) {
	code, relocation, err := assemble(pageSize)
	if err != nil {
		return nil, err
	}
	image := make([]byte, 2*pageSize)
	copy(image[pageSize:], code)
	header, err := pe.Image{
		Subsystem: pe.BootServiceDriver, Entry: pageSize, Relocation: relocation,
		Sections: []pe.Section{{Name: ".text", Start: pageSize, End: len(image), IsCode: true}},
	}.Header()
	copy(image, header)
	return image, err
}

// withHeaders puts the header of an EFI option ROM and the PCI data structure before a driver.
func withHeaders(driver []byte) []byte {
	const (
		blockSize, dataAt, dataSize   = 512, 0x1C, 0x1C
		efiSignature, efiCode, isLast = 0x0EF1, 3, 0x80
		vendor, device                = 0x15AD, 0x07C0
	)
	le := binary.LittleEndian
	rom := slices.Concat(make([]byte, blockSize), driver)
	blocks := uint16(len(rom) / blockSize)

	copy(rom, "\x55\xaa")
	le.PutUint16(rom[0x02:], blocks)
	le.PutUint32(rom[0x04:], efiSignature)
	le.PutUint16(rom[0x08:], uint16(pe.BootServiceDriver))
	le.PutUint16(rom[0x0A:], pe.AMD64)
	le.PutUint16(rom[0x16:], blockSize) // where the driver begins
	le.PutUint16(rom[0x18:], dataAt)

	data := rom[dataAt:]
	copy(data, "PCIR")
	le.PutUint16(data[0x04:], vendor)
	le.PutUint16(data[0x06:], device)
	le.PutUint16(data[0x0A:], dataSize)
	data[0x0C] = 3                    // the structure's revision
	copy(data[0x0D:], "\x00\x07\x01") // the class: a SAS controller
	le.PutUint16(data[0x10:], blocks)
	data[0x14] = efiCode
	data[0x15] = isLast
	return rom
}
