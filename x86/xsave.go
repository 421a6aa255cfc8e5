package x86

import "encoding/binary"

// XSAVESize bounds the standard-format XSAVE image that State carries: legacy
// region, header, AVX, MPX, AVX-512 and PKRU, at the offsets of
// CPUID.0DH (SDM volume 1, section 13.5 "XSAVE-Managed State").
const XSAVESize = 4096

// XSaveFits are the state components that fit in XSAVESize at the offsets of the
// standard format. AMX tiles do not.
const XSaveFits = XCR0X87 | XCR0SSE | XCR0AVX | XCR0MPX | XCR0AVX512 | XCR0PKRU

// Offsets in bytes in an XSAVE image (SDM volume 1, section 13.4 "XSAVE
// Area").
const (
	XSaveFCW      = 0
	XSaveFSW      = 2
	XSaveFTW      = 4 // abridged tag word
	XSaveMXCSR    = 24
	XSaveMXCSRMsk = 28
	XSaveST0      = 32
	XSaveXMM0     = 160
	XSaveXMMEnd   = 416
	XSaveHeader   = 512 // offset of XSTATE_BV
	XSaveXCompBV  = 520 // bit 63 (XSaveCompact) says compacted format
	XSaveLegacy   = 576 // size of the legacy region and the header
)

// XSaveCompact is the bit of XCOMP_BV that marks the compacted format.
const XSaveCompact = 1 << 63

// MXCSRValid are the bits of MXCSR that every 64-bit processor has. The MXCSR_MASK that FXSAVE stores has the bits of a
// particular processor.
const MXCSRValid = 0xFFFF

// MXCSRMM is the bit of misaligned SSE mode, which AMD's processors have (APM
// volume 1, section 4.2.2 "MXCSR Register").
const MXCSRMM = 1 << 17

// InitXSAVE makes zeroed memory an image of which no component is present, so that
// XRSTOR makes all of them initial; it takes MXCSR from the image all the same.
func InitXSAVE(image []byte) {
	binary.LittleEndian.PutUint16(image[XSaveFCW:], FCWInit)
	binary.LittleEndian.PutUint32(image[XSaveMXCSR:], MXCSRReset)
}

// RestorableXSAVE makes an image one that XRSTOR of the components in mask takes
// without a fault on a processor whose MXCSR has the bits in mxcsr, whatever it
// held. What XSTATE_BV leaves out of the legacy region is in its initial state
// there, for those who load the XMM registers by themselves, and for FXRSTOR,
// which knows no header; mask 0 stands for it.
func RestorableXSAVE(image *[XSAVESize]byte, mask uint64, mxcsr uint32) {
	header := image[XSaveHeader:XSaveLegacy]
	have := binary.LittleEndian.Uint64(header)
	clear(header)
	binary.LittleEndian.PutUint64(header, have&mask)
	LimitMXCSR(image, mxcsr)
	if have&XCR0X87 == 0 {
		ClearX87(image)
	}
	if have&XCR0SSE == 0 {
		clear(image[XSaveXMM0:XSaveXMMEnd])
	}
}

// ClearX87 makes the x87 part of an image the initial state.
func ClearX87(image *[XSAVESize]byte) {
	clear(image[:XSaveMXCSR])
	clear(image[XSaveST0:XSaveXMM0])
	binary.LittleEndian.PutUint16(image[XSaveFCW:], FCWInit)
}

// LimitMXCSR clears the bits of an image's MXCSR that are not in mxcsr.
func LimitMXCSR(image *[XSAVESize]byte, mxcsr uint32) {
	p := image[XSaveMXCSR:]
	binary.LittleEndian.PutUint32(p, binary.LittleEndian.Uint32(p)&mxcsr)
}
