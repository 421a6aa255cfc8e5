package xhci

// Class is the PCI class of the controllers: serial bus, USB, xHCI.
const Class = 0x0c0330

// Capability registers.
const (
	regCAPLENGTH  = 0x00
	regHCSPARAMS1 = 0x04
	regHCSPARAMS2 = 0x08
	regHCCPARAMS1 = 0x10
	regDBOFF      = 0x14
	regRTSOFF     = 0x18

	hccCSZ = 1 << 2 // contexts have 64 bytes
)

// Operational registers, from CAPLENGTH on.
const (
	regUSBCMD   = 0x00
	regUSBSTS   = 0x04
	regPAGESIZE = 0x08
	regCRCR     = 0x18
	regDCBAAP   = 0x30
	regCONFIG   = 0x38
	regPORTSC   = 0x400 // of port 1
	portStride  = 0x10

	cmdRun   = 1 << 0
	cmdHCRST = 1 << 1
	cmdINTE  = 1 << 2
	cmdHSEE  = 1 << 3

	stsHCH  = 1 << 0
	stsHSE  = 1 << 2
	stsEINT = 1 << 3
	stsCNR  = 1 << 11
	stsHCE  = 1 << 12

	crcrCA  = 1 << 2
	crcrCRR = 1 << 3
)

// Bits of PORTSC. All changes are taken back by a one, and PED turns the port off by one.
const (
	portCCS      = 1 << 0
	portPED      = 1 << 1
	portOCA      = 1 << 3 // too much current
	portPR       = 1 << 4
	portPLS      = 0xf << 5
	portInactive = 6 << 5
	portComply   = 10 << 5
	portPP       = 1 << 9
	portSpeed    = 10
	portCSC      = 1 << 17
	portChanges  = 0x7f << 17
	portCAS      = 1 << 24
	portWPR      = 1 << 31
	// portKeep are the bits that stay as they are when they are written back.
	portKeep = portPP | 3<<14 | 7<<25
)

// Runtime registers of the first interrupter, from RTSOFF on.
const (
	regIMAN   = 0x20
	regIMOD   = 0x24
	regERSTSZ = 0x28
	regERSTBA = 0x30
	regERDP   = 0x38
	runtime   = 0x40 // bytes

	imanIP  = 1 << 0
	imanIE  = 1 << 1
	erdpEHB = 1 << 3
	// imod lets an interrupt come every 250 us at most.
	imod = 1000
)

// Types of TRBs, as they stand in the control word.
const (
	trbNormal          = 1 << 10
	trbSetup           = 2 << 10
	trbData            = 3 << 10
	trbStatus          = 4 << 10
	trbLink            = 6 << 10
	trbEnableSlot      = 9 << 10
	trbDisableSlot     = 10 << 10
	trbAddressDevice   = 11 << 10
	trbConfigure       = 12 << 10
	trbEvaluate        = 13 << 10
	trbResetEndpoint   = 14 << 10
	trbStopEndpoint    = 15 << 10
	trbSetDequeue      = 16 << 10
	trbTransferEvent   = 32 << 10
	trbCompletionEvent = 33 << 10
	trbPortEvent       = 34 << 10
	trbType            = 0x3f << 10
	trbCycle           = 1 << 0
	trbToggle          = 1 << 1 // in a link
	trbISP             = 1 << 2 // an event if less came than there is room for
	trbChain           = 1 << 4 // the transfer continues in the next TRB
	trbIOC             = 1 << 5 // an event at the end
	trbIDT             = 1 << 6 // the data is in the TRB itself
	trbPreserve        = 1 << 9 // Reset Endpoint keeps the data toggle
	trbIn              = 1 << 16
	trbSetupOut        = 2 << 16
	trbSetupIn         = 3 << 16
	slotShift          = 24
	endpointShift      = 16
	tdSizeShift        = 17 // packets after this TRB
	trbLengthMask      = 1<<17 - 1
	trbSize            = 16
	completionShift    = 24
	lengthMask         = 1<<24 - 1
)

// Completion codes.
const (
	codeSuccess = 1
	codeBabble  = 3
	codeWire    = 4
	codeStall   = 6
	codeNoSlots = 9
	codeShort   = 13
	codeStopped = 24 // the command ring
	codeAborted = 25
	codeSplit   = 36

	codeStoppedTransfer = 26 // with the bytes that are left
	codeStoppedInvalid  = 27 // without a length
	codeStoppedShort    = 28 // with the bytes that were transferred
)
