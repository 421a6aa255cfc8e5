package pe

import (
	"encoding/binary"
	"slices"
)

// AMD64 is the type of machine.
const AMD64 = 0x8664

// Subsystem says how the firmware treats an image.
type Subsystem uint16

// The kinds of EFI images.
const (
	Application       Subsystem = 10
	BootServiceDriver Subsystem = 11
)

// NoRelocations is a block that relocates nothing. Firmware loads an image without any only at its ImageBase.
var NoRelocations = []byte{0, pageSize >> 8, 0, 0, relocationSize, 0, 0, 0, 0, 0, 0, 0}

const (
	pageSize = 4096

	// HeaderOffset is where the PE header follows the MS-DOS header.
	HeaderOffset = 0x40

	directories    = 6 // up to the one of relocations
	relocations    = 5
	relocationSize = 12

	magic64 = 0x20b

	executable   = 1 << 1
	largeAddress = 1 << 5
	nxCompatible = 1 << 8

	sectionCode = 0x6000_0020 // code, execute, read
	sectionData = 0x4000_0040 // initialized data, read
)

// Image describes position-independent code. Its first page has the headers, and it lies in memory as in its file.
type Image struct {
	Subsystem    Subsystem
	MajorVersion uint16
	Entry        int    // the start of the code
	Relocation   uint64 // where the image has NoRelocations
	// DataSize is the size of the initialized data.
	DataSize int
	Sections []Section // in their order, up to the image's end
}

// Section is some whole pages of an image, which cannot be written.
type Section struct {
	Name       string
	Start, End int
	IsCode     bool
}

// fileHeader is the header from its signature on, in the specification's order.
type fileHeader struct {
	Signature            [4]byte
	Machine              uint16
	NumberOfSections     uint16
	TimeDateStamp        uint32
	PointerToSymbolTable uint32
	NumberOfSymbols      uint32
	SizeOfOptionalHeader uint16
	Characteristics      uint16

	Magic                   uint16
	LinkerVersion           [2]uint8
	SizeOfCode              uint32
	SizeOfInitializedData   uint32
	SizeOfUninitializedData uint32
	AddressOfEntryPoint     uint32
	BaseOfCode              uint32
	ImageBase               uint64
	SectionAlignment        uint32
	FileAlignment           uint32
	OSVersion               [2]uint16
	ImageVersion            [2]uint16
	SubsystemVersion        [2]uint16
	Win32VersionValue       uint32
	SizeOfImage             uint32
	SizeOfHeaders           uint32
	CheckSum                uint32
	Subsystem               uint16
	DLLCharacteristics      uint16
	StackAndHeap            [4]uint64
	LoaderFlags             uint32
	NumberOfRvaAndSizes     uint32
	Directories             [directories]struct{ Address, Size uint32 }
}

// sectionHeader is an entry of the section table.
type sectionHeader struct {
	Name            [8]byte
	VirtualSize     uint32
	VirtualAddress  uint32
	SizeOfRawData   uint32
	PointerToRaw    uint32
	Unused          [3]uint32
	Characteristics uint32
}

// Header returns the start of the image.
func (m Image) Header() ([]byte, error) {
	h := fileHeader{
		Signature: [4]byte{'P', 'E'}, Machine: AMD64, NumberOfSections: uint16(len(m.Sections)),
		SizeOfOptionalHeader: uint16(binary.Size(fileHeader{}) - 24), Characteristics: executable | largeAddress,
		Magic: magic64, SizeOfInitializedData: uint32(m.DataSize),
		AddressOfEntryPoint: uint32(m.Entry), BaseOfCode: uint32(m.Entry),
		SectionAlignment: pageSize, FileAlignment: pageSize, ImageVersion: [2]uint16{m.MajorVersion},
		SizeOfImage: uint32(m.Sections[len(m.Sections)-1].End), SizeOfHeaders: pageSize,
		Subsystem: uint16(m.Subsystem), DLLCharacteristics: nxCompatible, NumberOfRvaAndSizes: directories,
	}
	h.Directories[relocations].Address = uint32(m.Relocation)
	h.Directories[relocations].Size = relocationSize
	var sections []sectionHeader
	for _, s := range m.Sections {
		start, size := uint32(s.Start), uint32(s.End-s.Start)
		entry := sectionHeader{VirtualSize: size, VirtualAddress: start, SizeOfRawData: size, PointerToRaw: start, Characteristics: sectionData}
		copy(entry.Name[:], s.Name)
		if s.IsCode {
			entry.Characteristics = sectionCode
			h.SizeOfCode += size
		}
		sections = append(sections, entry)
	}
	header := slices.Concat([]byte("MZ"), make([]byte, HeaderOffset-2))
	binary.LittleEndian.PutUint32(header[0x3c:], HeaderOffset)
	header, err := binary.Append(header, binary.LittleEndian, h)
	if err != nil {
		return nil, err
	}
	return binary.Append(header, binary.LittleEndian, sections)
}
