package sense

// Code is a sense key, an additional sense code and its qualifier, in one byte each.
type Code uint32

// None is the result of a command that has succeeded.
const None Code = 0

// NOT READY.
const (
	TrayClosed Code = 0x02_3A_01 // and no medium is present
	TrayOpen   Code = 0x02_3A_02
)

// MEDIUM ERROR.
const (
	WriteError Code = 0x03_0C_00
	ReadError  Code = 0x03_11_00
)

// ILLEGAL REQUEST.
const (
	ParameterLength    Code = 0x05_1A_00
	InvalidOpcode      Code = 0x05_20_00
	OutOfRange         Code = 0x05_21_00
	InvalidField       Code = 0x05_24_00 // of the CDB
	NoSuchUnit         Code = 0x05_25_00
	InvalidParameter   Code = 0x05_26_00
	IncompatibleFormat Code = 0x05_30_02
	SavingUnsupported  Code = 0x05_39_00
	RemovalPrevented   Code = 0x05_53_02
	WrongTrackMode     Code = 0x05_64_00
)

// UNIT ATTENTION.
const (
	MediumChanged   Code = 0x06_28_00
	Reset           Code = 0x06_29_00
	CapacityChanged Code = 0x06_2A_09
	UnitsChanged    Code = 0x06_3F_0E
)

// DATA PROTECT.
const (
	WriteProtected Code = 0x07_27_00
	NoSpace        Code = 0x07_27_07
)

// DataPhaseError has the key ABORTED COMMAND.
const DataPhaseError Code = 0x0B_4B_00

// FixedSize is the length of sense data in the fixed format.
const FixedSize = 18

// Key returns the sense key.
func (c Code) Key() byte { return byte(c >> 16) }

// ASC returns the additional sense code.
func (c Code) ASC() byte { return byte(c >> 8) }

// ASCQ returns the qualifier of the additional sense code.
func (c Code) ASCQ() byte { return byte(c) }

// Fixed returns sense data in the fixed format.
func (c Code) Fixed() [FixedSize]byte {
	const currentError = 0x70
	return [FixedSize]byte{0: currentError, 2: c.Key(), 7: FixedSize - 8, 12: c.ASC(), 13: c.ASCQ()}
}

// Descriptor returns sense data in the descriptor format.
func (c Code) Descriptor() [8]byte {
	const currentError = 0x72
	return [8]byte{currentError, c.Key(), c.ASC(), c.ASCQ()}
}
