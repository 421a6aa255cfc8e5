package nvme

import "sync/atomic"

// Controller registers.
const (
	regCAP      = 0x00
	regCC       = 0x14
	regCSTS     = 0x1c
	regAQA      = 0x24
	regASQ      = 0x28
	regACQ      = 0x30
	regCRTO     = 0x68
	regDoorbell = 0x1000 // Linux: NVME_REG_DBS

	ccEnable    = 1 << 0        // Linux: NVME_CC_ENABLE
	ccShutdown  = 1 << 14       // Linux: NVME_CC_SHN_NORMAL
	ccEntries   = 4<<20 | 6<<16 // completions of 16 bytes, commands of 64; Linux: NVME_CC_IOSQES | NVME_CC_IOCQES
	cstsReady   = 1 << 0        // Linux: NVME_CSTS_RDY
	cstsFatal   = 1 << 1        // Linux: NVME_CSTS_CFS
	cstsStopped = 2 << 2        // shutdown is complete; Linux: NVME_CSTS_SHST_CMPLT
	cstsMask    = 3 << 2        // Linux: NVME_CSTS_SHST_MASK
)

// Admin commands.
const (
	adminCreateSQ    = 0x01
	adminCreateCQ    = 0x05
	adminIdentify    = 0x06
	adminAbort       = 0x08 // Linux: nvme_admin_abort_cmd
	adminSetFeatures = 0x09

	featureQueues = 0x07 // Linux: NVME_FEAT_NUM_QUEUES

	identifyNamespace  = 0 // Linux: NVME_ID_CNS_NS
	identifyController = 1 // Linux: NVME_ID_CNS_CTRL
	identifyActive     = 2 // list of namespaces; Linux: NVME_ID_CNS_NS_ACTIVE_LIST
)

// NVM commands.
const (
	cmdFlush       = 0x00
	cmdWrite       = 0x01
	cmdRead        = 0x02
	cmdWriteZeroes = 0x08
	cmdDataset     = 0x09 // Linux: nvme_cmd_dsm

	forceUnitAccess = 1 << 30 // in command dword 12; Linux: NVME_RW_FUA << 16
	deallocate      = 1 << 25 // Linux: NVME_WZ_DEAC << 16
	datasetDiscard  = 1 << 2  // in command dword 11; Linux: NVME_DSMGMT_AD
)

// command is an entry of a submission queue.
type command struct {
	op        uint32 // opcode, with the command's ID in the upper half
	namespace uint32
	_         [4]uint32
	prp       [2]uint64
	dword     [6]uint32 // dwords 10 to 15
}

// completion is an entry of a completion queue. The last word is written last.
type completion struct {
	result uint32
	_      uint32
	_      uint32
	id     atomic.Uint32 // command ID, phase in bit 16, and the status
}

const phaseBit = 1 << 16 // Linux: none
