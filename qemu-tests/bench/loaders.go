package main

import (
	"debug/pe"
	"encoding/binary"

	"ringo/x86/asm"
)

// stopwatchROM is a firmware that prints the time stamp counter at once.
func stopwatchROM() ([]byte, error) {
	const size, resetVector = 1 << 16, 0xfff0
	code, err := stopwatchCode(asm.New(asm.Bits16, 0))
	rom := make([]byte, size)
	copy(rom, code)
	copy(rom[resetVector:], []byte{0xea, 0, 0, 0, 0xf0}) // JMP F000:0000
	return rom, err
}

// stopwatchMBR is a disk whose boot sector prints the counter.
func stopwatchMBR() ([]byte, error) {
	code, err := stopwatchCode(asm.New(asm.Bits16, 0))
	disk := make([]byte, 1<<20)
	copy(disk, code)
	copy(disk[sectorSize-2:], []byte{0x55, 0xaa})
	return disk, err
}

// stopwatchEFI is a UEFI application that prints the counter.
func stopwatchEFI() ([]byte, error) {
	const page, headerAt, lfanew = 4096, 64, 0x3c
	code, err := stopwatchCode(asm.New(asm.Bits64, 0))
	if err != nil {
		return nil, err
	}
	header := struct {
		Signature [4]byte
		File      pe.FileHeader
		Optional  pe.OptionalHeader64
		Text      pe.SectionHeader32
	}{
		[4]byte{'P', 'E'},
		pe.FileHeader{
			Machine: pe.IMAGE_FILE_MACHINE_AMD64, NumberOfSections: 1, SizeOfOptionalHeader: uint16(binary.Size(pe.OptionalHeader64{})),
			Characteristics: pe.IMAGE_FILE_EXECUTABLE_IMAGE,
		},
		pe.OptionalHeader64{
			Magic: 0x20b, AddressOfEntryPoint: page, SectionAlignment: page, FileAlignment: page, SizeOfImage: 2 * page, SizeOfHeaders: page,
			Subsystem: pe.IMAGE_SUBSYSTEM_EFI_APPLICATION, NumberOfRvaAndSizes: 16,
		},
		pe.SectionHeader32{
			VirtualSize: page, VirtualAddress: page, SizeOfRawData: page, PointerToRawData: page,
			Characteristics: pe.IMAGE_SCN_CNT_CODE | pe.IMAGE_SCN_MEM_EXECUTE | pe.IMAGE_SCN_MEM_READ,
		},
	}
	file := make([]byte, 2*page)
	copy(file, "MZ")
	file[lfanew] = headerAt
	copy(file[page:], code)
	_, err = binary.Encode(file[headerAt:], binary.LittleEndian, header)
	return file, err
}
