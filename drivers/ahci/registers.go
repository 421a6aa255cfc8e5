package ahci

// Registers of the adapter.
const (
	regCAP   = 0x00
	regGHC   = 0x04
	regIS    = 0x08 // a bit for each port with an interrupt
	regPorts = 0x0c // a bit for each port that there is
	regCAP2  = 0x24
	regBOHC  = 0x28

	capStagger  = 1 << 27 // staggered spin-up
	capQueueing = 1 << 30 // native command queueing
	capWide     = 1 << 31 // addresses of 64 bits
	ghcAHCI     = 1 << 31
	ghcIRQ      = 1 << 1

	cap2Handoff = 1 << 0
	bohcBIOS    = 1 << 0 // the firmware owns the adapter
	bohcOS      = 1 << 1
)

// Registers of a port, from portBase on.
const (
	portBase  = 0x100
	portBytes = 0x80

	regCLB  = 0x00 // command list
	regFB   = 0x08 // received FIS
	regPxIS = 0x10
	regIE   = 0x14
	regCMD  = 0x18
	regTFD  = 0x20 // status and error of the disk
	regSIG  = 0x24
	regSSTS = 0x28
	regSCTL = 0x2c
	regSERR = 0x30
	regSACT = 0x34 // queued commands under way
	regCI   = 0x38 // commands that the adapter has not done with

	cmdStart    = 1 << 0
	cmdSpinUp   = 1 << 1
	cmdPowerOn  = 1 << 2
	cmdReceive  = 1 << 4
	cmdSlot     = 8 // of a command that is not queued, 5 bits
	cmdReceives = 1 << 14
	cmdRuns     = 1 << 15

	// Interrupts: the FIS that end commands, and errors.
	irqEnds      = 1<<0 | 1<<1 | 1<<3
	irqDiskError = 1 << 30                      // TFES
	irqLinkError = 1<<29 | 1<<28 | 1<<27 | 1<<6 // HBFS, HBDS, IFS; PCS: the disk has sent COMINIT
	irqError     = irqDiskError | irqLinkError

	statusError = 1 << 0
	statusBusy  = 1<<7 | 1<<3

	sigDisk      = 0x00000101
	sigATAPI     = 0xeb140101
	sigEnclosure = 0xc33c0101

	linkMask    = 0xf // device detection in SSTS and SCTL
	linkReset   = 1
	linkPresent = 1      // bit of SSTS: there is a device
	linkDone    = 3      // there is a device, and it talks
	linkNoSleep = 3 << 8 // SCTL.IPM: neither Partial nor Slumber
)

// ATA commands.
const (
	ataDataset      = 0x06 // DATA SET MANAGEMENT
	ataReadDMA      = 0x25
	ataReadLog      = 0x2f // READ LOG EXT
	ataWriteDMA     = 0x35
	ataWriteDMAFUA  = 0x3d
	ataReadQueued   = 0x60
	ataWriteQueued  = 0x61
	ataStandby      = 0xe0 // STANDBY IMMEDIATE
	ataFlush        = 0xea // FLUSH CACHE EXT
	ataIdentify     = 0xec
	logQueuedErrors = 0x10

	deviceLBA = 1 << 6
	deviceFUA = 1 << 7
)
