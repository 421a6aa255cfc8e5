package acpipm

import "encoding/binary"

// Offsets in the FADT. Each register block has an address of 32 bits, an extended address that
// replaces it, and a length.
const (
	fadtSMICommand = 48
	fadtEnable     = 52
	fadtFlags      = 112
	fadtMinLength  = 116

	flagMethodButton = 1 << 4  // Linux: ACPI_FADT_POWER_BUTTON
	flagReduced      = 1 << 20 // Linux: ACPI_FADT_HW_REDUCED
)

// blockFields are the offsets that describe one block.
type blockFields struct{ address, extended, length int }

var (
	eventFields   = []blockFields{{56, 148, 88}, {60, 160, 88}}
	controlFields = []blockFields{{64, 172, 89}, {68, 184, 89}}
	gpeFields     = []blockFields{{80, 220, 92}, {84, 232, 93}}
)

// block is a range of I/O ports. In a block of events, the first half has their status bits, and the
// second half their enable bits.
type block struct {
	port   uint16
	length uint32
}

// blocks returns the register blocks of one kind that the machine has in I/O space.
func blocks(fadt []byte, fields []blockFields, minLength uint32) (all []block) {
	const extendedSize, systemIO = 12, 1
	for _, f := range fields {
		address := uint64(binary.LittleEndian.Uint32(fadt[f.address:]))
		if len(fadt) >= f.extended+extendedSize {
			switch extended := binary.LittleEndian.Uint64(fadt[f.extended+4:]); {
			case extended == 0:
			case fadt[f.extended] == systemIO:
				address = extended
			default:
				continue
			}
		}
		if length := uint32(fadt[f.length]); address != 0 && address <= 0x10000-uint64(length) && length >= minLength {
			all = append(all, block{uint16(address), length})
		}
	}
	return all
}
