package e1000

import "ringo/drivers/nicio"

// Registers, by the manual's names.
const (
	regCTRL    = 0x0000
	regSTATUS  = 0x0008
	regEERD    = 0x0014
	regCTRLEXT = 0x0018
	regICR     = 0x00C0 // causes of interrupts; reading takes them away
	regITR     = 0x00C4
	regIMS     = 0x00D0 // sets bits of the mask
	regIMC     = 0x00D8 // clears them
	regRCTL    = 0x0100
	regTCTL    = 0x0400
	regTIPG    = 0x0410
	regPBA     = 0x1000
	regRDBAL   = 0x2800
	regRDBAH   = 0x2804
	regRDLEN   = 0x2808
	regRDH     = 0x2810
	regRDT     = 0x2818
	regRXDCTL  = 0x2828
	regTDBAL   = 0x3800
	regRXCSUM  = 0x5000
	regMTA     = 0x5200 // 128 registers
	regRAL0    = 0x5400 // Linux: E1000_RA
	regRAH0    = 0x5404 // Linux: E1000_RA + 4
	regMRQC    = 0x5818
	regRETA    = 0x5C00 // a byte for each of retaEntries
	regRSSRK   = 0x5C80

	queueStride = 0x100 // distance between the ring registers of two queues; Linux: none
	retaEntries = 128   // Linux: none
)

const (
	ctrlFRCSPD = 1 << 11
	ctrlFRCDPX = 1 << 12
	ctrlSLU    = 1 << 6 // set link up
	ctrlRST    = 1 << 26

	statusLU   = 1 << 1
	status100  = 1 << 6 // Linux: E1000_STATUS_SPEED_100
	status1000 = 1 << 7 // Linux: E1000_STATUS_SPEED_1000

	// Causes of interrupts. The last three are what the 82574L calls the others when
	// it sends MSI-X.
	icrLSC   = 1 << 2 // link status change
	icrRXO   = 1 << 6 // no descriptor was left
	icrRXT0  = 1 << 7
	icrRXQ0  = 1 << 20
	icrRXQ1  = 1 << 21
	icrOther = 1 << 24

	// 20,000 interrupts a second at most, in units of 256 ns.
	itr = 195 // Linux: none

	rctlEN    = 1 << 1
	rctlUPE   = 1 << 3 // all unicast frames
	rctlMPE   = 1 << 4 // all multicast frames
	rctlLPE   = 1 << 5 // jumbo frames
	rctlBAM   = 1 << 15
	rctlSECRC = 1 << 26 // without the FCS

	tctlEN   = 1 << 1
	tctlPSP  = 1 << 3
	tctlCT   = 0x0F << 4  // Linux: E1000_COLLISION_THRESHOLD << E1000_CT_SHIFT
	tctlCOLD = 0x40 << 12 // Linux: none

	tipg = 8 | 8<<10 | 6<<20 // what the manual wants for copper; Linux: none

	pbaJumbo = 40 // KiB of the 82540EM's 64 for receiving; Linux: none

	rxcsumIPOFL = 1 << 8
	rxcsumTUOFL = 1 << 9
	rxcsumPCSD  = 1 << 13 // descriptors have the hash of RSS

	mrqcTCP4 = 1 << 16 // Linux: E1000_MRQC_RSS_FIELD_IPV4_TCP
	mrqcIPv4 = 1 << 17 // Linux: E1000_MRQC_RSS_FIELD_IPV4
	mrqcIPv6 = 1 << 20 // Linux: E1000_MRQC_RSS_FIELD_IPV6

	rahAV = 1 << 31 // Linux: E1000_RAH_AV
)

// Registers that only the 82574L has.
const (
	regEIAC574 = 0x00DC // causes that go away when their interrupt is sent; Linux: E1000_EIAC_82574
	regIVAR    = 0x00E4 // which vector of MSI-X is for what, in fields of 4 bits
	regEITR574 = 0x00E8 // ITR for each vector; Linux: E1000_EITR_82574(0)
	regTARC    = 0x3840
	regRFCTL   = 0x5008
)

const (
	ctrlExtPBA = 1 << 31 // must be set with MSI-X; Linux: E1000_CTRL_EXT_PBA_CLR

	ivarValid574 = 1 << 3 // Linux: none
	ivarOther574 = 16     // the receive queues have the first two fields; Linux: none

	txdctlCount = 1 << 22 // must be set; Linux: E1000_TXDCTL_COUNT_DESC
	tarcENABLE  = 1 << 10 // Linux: none
	rfctlEXSTEN = 1 << 15 // extended receive descriptors; Linux: E1000_RFCTL_EXTEN

	mrqcRSS574    = 1       // Linux: none
	mrqcTCP6of574 = 1 << 18 // Linux: none
)

// Registers that only the igb family has.
const (
	regMDIC     = 0x0020
	regPHPM     = 0x0E14 // not the 82576; Linux: E1000_82580_PHY_POWER_MGMT
	regGPIE     = 0x1514
	regEIMS     = 0x1524 // like IMS and IMC, but with a bit for each vector
	regEIMC     = 0x1528
	regEIAC     = 0x152C // vectors whose causes go away when the interrupt is sent
	regEITR0    = 0x1680 // Linux: E1000_EITR(0)
	regIVAR0    = 0x1700 // the vectors of the first queues
	regIVARMISC = 0x1740 // the vectors of the other causes in ICR
	regSRRCTL   = 0x280C
	regRLPML    = 0x5004
	regSWSM     = 0x5B50
	regSWFWSYNC = 0x5B5C
)

const (
	ctrlGIOMasterDisable = 1 << 2
	ctrlExtDRVLOAD       = 1 << 28 // tells the firmware that there is a driver

	statusLANID           = 2 // which port of the chip it is; Linux: E1000_STATUS_FUNC_SHIFT
	statusGIOMasterEnable = 1 << 19

	phpmGoLinkDisconnect = 1 << 5 // Linux: E1000_82580_PM_GO_LINKD

	gpieNSICR        = 1 << 0 // reading ICR clears it in any case
	gpieMultipleMSIX = 1 << 4 // Linux: E1000_GPIE_MSIX_MODE
	gpiePBA          = 1 << 31

	ivarValid = 1 << 7 // Linux: E1000_IVAR_VALID

	mrqcRSS  = 2       // Linux: E1000_MRQC_ENABLE_RSS_MQ
	mrqcTCP6 = 1 << 21 // Linux: E1000_MRQC_RSS_FIELD_IPV6_TCP

	maxFrame = nicio.MaxMTU + 22 // with header, tag and FCS

	eitr = 50 << 2 // 20,000 interrupts a second at most, in us; Linux: none

	srrctlOneBuffer = 1 << 25 // DESCTYPE: advanced, with a buffer each; Linux: E1000_SRRCTL_DESCTYPE_ADV_ONEBUF
	srrctlDrop      = 1 << 31 // a full queue does not hold up the others; Linux: E1000_SRRCTL_DROP_EN
	dctlENABLE      = 1 << 25 // RXDCTL and TXDCTL; Linux: E1000_RXDCTL_QUEUE_ENABLE
)
