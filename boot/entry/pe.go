package entry

import "ringo/boot/pe"

// peLoadFile2 is the major version of an image by which GRUB and systemd's stub know a kernel that asks for its initrd by
// LoadFile2.
const peLoadFile2 = 1

// putPE makes the file an EFI application too, whose code lies in [text, setupSize). Its PE header stands in front of the
// boot protocol's. The sections are:
//
//	.setup  the 16-bit code, which the firmware ignores
//	.text   the EFI code and its constants
//	.ringo  head and payload, which the EFI code copies
func putPE(image []byte, text, setupSize int, relocation uint64) error {
	header, err := pe.Image{
		Subsystem: pe.Application, MajorVersion: peLoadFile2, Entry: text, Relocation: relocation, DataSize: len(image) - setupSize,
		Sections: []pe.Section{
			{Name: ".setup", Start: pageSize, End: text},
			{Name: ".text", Start: text, End: setupSize, IsCode: true},
			{Name: ".ringo", Start: setupSize, End: len(image)},
		},
	}.Header()
	copy(image[:sentinelOffset], header)
	return err
}
