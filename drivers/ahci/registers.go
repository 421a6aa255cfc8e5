package ahci

// Registers of the adapter.
const (
	regCAP   = 0x00 // Linux: HOST_CAP
	regGHC   = 0x04 // Linux: HOST_CTL
	regIS    = 0x08 // a bit for each port with an interrupt; Linux: HOST_IRQ_STAT
	regPorts = 0x0c // a bit for each port that there is; Linux: HOST_PORTS_IMPL
	regCAP2  = 0x24 // Linux: HOST_CAP2
	regBOHC  = 0x28 // Linux: none

	capStagger  = 1 << 27 // staggered spin-up; Linux: HOST_CAP_SSS
	capQueueing = 1 << 30 // native command queueing; Linux: HOST_CAP_NCQ
	capWide     = 1 << 31 // addresses of 64 bits; Linux: HOST_CAP_64
	ghcAHCI     = 1 << 31 // Linux: HOST_AHCI_EN
	ghcIRQ      = 1 << 1  // Linux: HOST_IRQ_EN

	cap2Handoff = 1 << 0 // Linux: HOST_CAP2_BOH
	bohcBIOS    = 1 << 0 // the firmware owns the adapter; Linux: none
	bohcOS      = 1 << 1 // Linux: none
)

// Registers of a port, from portBase on.
const (
	portBase  = 0x100 // Linux: none
	portBytes = 0x80  // Linux: none

	regCLB  = 0x00 // command list; Linux: PORT_LST_ADDR
	regFB   = 0x08 // received FIS; Linux: PORT_FIS_ADDR
	regPxIS = 0x10 // Linux: PORT_IRQ_STAT
	regIE   = 0x14 // Linux: PORT_IRQ_MASK
	regCMD  = 0x18 // Linux: PORT_CMD
	regTFD  = 0x20 // status and error of the disk; Linux: PORT_TFDATA
	regSIG  = 0x24 // Linux: PORT_SIG
	regSSTS = 0x28 // Linux: PORT_SCR_STAT
	regSCTL = 0x2c // Linux: PORT_SCR_CTL
	regSERR = 0x30 // Linux: PORT_SCR_ERR
	regSACT = 0x34 // queued commands under way; Linux: PORT_SCR_ACT
	regCI   = 0x38 // commands that the adapter has not done with; Linux: PORT_CMD_ISSUE

	cmdStart    = 1 << 0  // Linux: PORT_CMD_START
	cmdSpinUp   = 1 << 1  // Linux: PORT_CMD_SPIN_UP
	cmdPowerOn  = 1 << 2  // Linux: PORT_CMD_POWER_ON
	cmdReceive  = 1 << 4  // Linux: PORT_CMD_FIS_RX
	cmdSlot     = 8       // of a command that is not queued, 5 bits; Linux: none
	cmdReceives = 1 << 14 // Linux: PORT_CMD_FIS_ON
	cmdRuns     = 1 << 15 // Linux: PORT_CMD_LIST_ON
	cmdSleeps   = 3 << 26 // the adapter puts an idle link to sleep; Linux: PORT_CMD_ALPE | PORT_CMD_ASP

	// Interrupts: the FIS that end commands, and errors.
	irqEnds      = 1<<0 | 1<<1 | 1<<3    // Linux: PORT_IRQ_D2H_REG_FIS | PORT_IRQ_PIOS_FIS | PORT_IRQ_SDB_FIS
	irqDiskError = 1 << 30               // TFES; Linux: PORT_IRQ_TF_ERR
	irqLinkError = 1<<29 | 1<<28 | 1<<27 // HBFS, HBDS, IFS; Linux: PORT_IRQ_HBUS_ERR | PORT_IRQ_HBUS_DATA_ERR | PORT_IRQ_IF_ERR
	irqLinkLost  = 1<<6 | 1<<22          // PCS and PRCS, which show the two bits below; Linux: PORT_IRQ_CONNECT | PORT_IRQ_PHYRDY
	irqError     = irqDiskError | irqLinkError | irqLinkLost

	errorPhyChanged = 1 << 16 // DIAG.N; Linux: SERR_PHYRDY_CHG
	errorExchanged  = 1 << 26 // DIAG.X: the device has sent COMINIT; Linux: SERR_DEV_XCHG

	statusError = 1 << 0      // Linux: ATA_ERR
	statusBusy  = 1<<7 | 1<<3 // Linux: ATA_BUSY | ATA_DRQ

	sigDisk      = 0x00000101 // Linux: none
	sigATAPI     = 0xeb140101 // Linux: none
	sigEnclosure = 0xc33c0101 // Linux: none

	linkMask    = 0xf    // device detection in SSTS and SCTL; Linux: none
	linkReset   = 1      // Linux: none
	linkPresent = 1      // bit of SSTS: there is a device; Linux: none
	linkDone    = 3      // there is a device, and it talks; Linux: none
	linkNoSleep = 3 << 8 // SCTL.IPM: neither Partial nor Slumber; Linux: none
)

// ATA commands.
const (
	ataDataset      = 0x06 // DATA SET MANAGEMENT; Linux: ATA_CMD_DSM
	ataReadDMA      = 0x25 // Linux: ATA_CMD_READ_EXT
	ataReadLog      = 0x2f // READ LOG EXT; Linux: ATA_CMD_READ_LOG_EXT
	ataWriteDMA     = 0x35 // Linux: ATA_CMD_WRITE_EXT
	ataWriteDMAFUA  = 0x3d // Linux: ATA_CMD_WRITE_FUA_EXT
	ataReadQueued   = 0x60 // Linux: ATA_CMD_FPDMA_READ
	ataWriteQueued  = 0x61 // Linux: ATA_CMD_FPDMA_WRITE
	ataStandby      = 0xe0 // STANDBY IMMEDIATE; Linux: ATA_CMD_STANDBYNOW1
	ataFlush        = 0xea // FLUSH CACHE EXT; Linux: ATA_CMD_FLUSH_EXT
	ataIdentify     = 0xec // Linux: ATA_CMD_ID_ATA
	logQueuedErrors = 0x10 // Linux: ATA_LOG_SATA_NCQ

	deviceLBA = 1 << 6 // Linux: ATA_LBA
	deviceFUA = 1 << 7 // Linux: none
)
