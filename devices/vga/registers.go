package vga

// I/O ports. In monochrome modes the CRT controller's ports are 20H lower.
const (
	portAttribute     = 0x3C0
	portAttributeRead = 0x3C1
	portMiscWrite     = 0x3C2 // reads as input status 0
	portEnable        = 0x3C3
	portSeqIndex      = 0x3C4
	portSeqData       = 0x3C5
	portDACMask       = 0x3C6
	portDACReadIndex  = 0x3C7 // reads as the DAC's state
	portDACWriteIndex = 0x3C8
	portDACData       = 0x3C9
	portFeatureRead   = 0x3CA
	portMiscRead      = 0x3CC
	portGCIndex       = 0x3CE
	portGCData        = 0x3CF
	portCRTCIndex     = 0x3D4
	portCRTCData      = 0x3D5
	portStatus        = 0x3DA // written as feature control
)

const (
	miscColour    = 1 << 0 // the CRT controller is at 3DxH
	statusRetrace = 1<<0 | 1<<3
)

// Registers of the sequencer, and their bits.
const (
	seqClocking   = 1
	seqMapMask    = 2
	seqFonts      = 3
	seqMemoryMode = 4
	seqCount      = 5

	clocking8Dots     = 1 << 0
	clockingHalfRate  = 1 << 3
	clockingScreenOff = 1 << 5
	memorySequential  = 1 << 2 // no odd/even for writes
	memoryChain4      = 1 << 3
)

// Registers of the graphics controller, and their bits.
const (
	gcSetReset       = 0
	gcEnableSetReset = 1
	gcCompare        = 2
	gcRotate         = 3
	gcReadMap        = 4
	gcMode           = 5
	gcMisc           = 6
	gcCare           = 7
	gcBitMask        = 8
	gcCount          = 9

	modeReadCompare = 1 << 3
	modeOddEven     = 1 << 4 // for reads
	modeInterleave  = 1 << 5
	mode256         = 1 << 6
	gcMiscGraphics  = 1 << 0
	gcMiscChain     = 1 << 1 // address bit 0 does not reach the planes
)

// Registers of the CRT controller, and their bits.
const (
	crtcDisplayEnd  = 0x01
	crtcOverflow    = 0x07
	crtcPresetRow   = 0x08
	crtcMaxScan     = 0x09
	crtcCursorStart = 0x0A
	crtcCursorEnd   = 0x0B
	crtcStart       = 0x0C // high byte, then low
	crtcCursor      = 0x0E // high byte, then low
	crtcRetraceEnd  = 0x11
	crtcVerticalEnd = 0x12
	crtcOffset      = 0x13
	crtcUnderline   = 0x14
	crtcMode        = 0x17
	crtcLineCompare = 0x18
	crtcCount       = 0x19

	overflowLineCompare = 1 << 4
	cursorOff           = 1 << 5
	retraceProtect      = 1 << 7 // registers 0 to 7 are read-only
	underlineDoubleWord = 1 << 6
	crtcModeWrap15      = 1 << 5
	crtcModeByte        = 1 << 6
)

// Registers of the attribute controller after its 16 of the palette, and their bits.
const (
	attrMode         = 0x10
	attrPlaneEnable  = 0x12
	attrPanning      = 0x13
	attrColourSelect = 0x14
	attrCount        = 0x15

	attrLineGraphics = 1 << 2
	attrBlink        = 1 << 3
	attrSplitNoPan   = 1 << 5
	attrSelect54     = 1 << 7
	attrIndexMask    = 0x1F
	attrIndexVideoOn = 1 << 5
)

// display are the registers that decide the picture.
type display struct {
	videoOn bool
	seq     [seqCount]uint8
	gc      [gcCount]uint8
	crtc    [crtcCount]uint8
	attr    [attrCount]uint8
	dacMask uint8
	dac     [256 * 3]uint8
	vbe     vbeRegisters
}

// state is all that is saved.
type state struct {
	display
	misc, feature                           uint8
	seqIndex, gcIndex, crtcIndex, attrIndex uint8
	attrData                                bool // the next write to portAttribute is data
	retrace                                 bool
	dacRead, dacWrite                       uint8 // entries
	dacComponent                            uint8 // 0 to 2
	dacReading                              bool
	latches                                 [4]uint8
	vbeIndex                                uint16
}

// ports serves the VGA registers.
type ports struct{ *VGA }

// decode is the port at off as colour modes name it, or 0 if it does not answer.
func (s *state) decode(off uint64) uint64 {
	port, colour := PortBase+off, s.misc&miscColour != 0
	switch {
	case port < portAttribute && !colour:
		return port + 0x20
	case port < portAttribute || port >= 0x3D0 && !colour:
		return 0
	}
	return port
}

func (d ports) ReadReg(off uint64) uint8 {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch d.decode(off) {
	case portAttribute:
		return d.attrIndex | bit(d.videoOn, attrIndexVideoOn)
	case portAttributeRead:
		return load(d.attr[:], d.attrIndex)
	case portMiscWrite:
		return 0
	case portEnable:
		return 1
	case portSeqIndex:
		return d.seqIndex
	case portSeqData:
		return load(d.seq[:], d.seqIndex)
	case portDACMask:
		return d.dacMask
	case portDACReadIndex:
		return bit(d.dacReading, 3)
	case portDACWriteIndex:
		return d.dacWrite
	case portDACData:
		return *d.nextComponent(&d.dacRead)
	case portFeatureRead:
		return d.feature
	case portMiscRead:
		return d.misc
	case portGCIndex:
		return d.gcIndex
	case portGCData:
		return load(d.gc[:], d.gcIndex)
	case portCRTCIndex:
		return d.crtcIndex
	case portCRTCData:
		return load(d.crtc[:], d.crtcIndex)
	case portStatus: // retrace comes and goes with each read, so nobody waits for it
		d.attrData, d.retrace = false, !d.retrace
		return bit(d.retrace, statusRetrace)
	}
	return 0xFF
}

func (d ports) WriteReg(off uint64, v uint8) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch d.decode(off) {
	case portAttribute:
		if d.attrData {
			store(d.attr[:], d.attrIndex, v)
		} else {
			d.attrIndex, d.videoOn = v&attrIndexMask, v&attrIndexVideoOn != 0
		}
		d.attrData = !d.attrData
	case portMiscWrite:
		d.misc = v
	case portSeqIndex:
		d.seqIndex = v & 7
	case portSeqData:
		store(d.seq[:], d.seqIndex, v)
	case portDACMask:
		d.dacMask = v
	case portDACReadIndex:
		d.dacRead, d.dacComponent, d.dacReading = v, 0, true
	case portDACWriteIndex:
		d.dacWrite, d.dacComponent, d.dacReading = v, 0, false
	case portDACData:
		if !d.vbe.wideDAC() {
			v &= 0x3F
		}
		*d.nextComponent(&d.dacWrite) = v
	case portGCIndex:
		d.gcIndex = v & 15
	case portGCData:
		store(d.gc[:], d.gcIndex, v)
	case portCRTCIndex:
		d.crtcIndex = v
	case portCRTCData:
		d.writeCRTC(v)
	case portStatus:
		d.feature = v
	}
}

func (s *state) writeCRTC(v uint8) {
	switch protected := s.crtc[crtcRetraceEnd]&retraceProtect != 0; {
	case !protected || s.crtcIndex > crtcOverflow:
		store(s.crtc[:], s.crtcIndex, v)
	case s.crtcIndex == crtcOverflow:
		s.crtc[crtcOverflow] = s.crtc[crtcOverflow]&^overflowLineCompare | v&overflowLineCompare
	}
}

// nextComponent is the red, green or blue of a DAC entry, in turn; then the entry advances.
func (s *state) nextComponent(entry *uint8) *uint8 {
	c := &s.dac[int(*entry)*3+int(s.dacComponent)]
	s.dacComponent++
	if s.dacComponent == 3 {
		s.dacComponent = 0
		*entry++
	}
	return c
}

// load and store access an indexed register, which may not exist.
func load(registers []uint8, index uint8) uint8 {
	if int(index) < len(registers) {
		return registers[index]
	}
	return 0
}

func store(registers []uint8, index, v uint8) {
	if int(index) < len(registers) {
		registers[index] = v
	}
}

// bit is mask if set, else 0.
func bit(set bool, mask uint8) uint8 {
	if set {
		return mask
	}
	return 0
}
