package scsiring

import (
	"sync/atomic"
	"unsafe"
)

// Version is the version of the registers and the memory layout. The image and
// the driver pack may come from different releases, and an image refuses a
// version that it does not know. So the protocol grows only by additions that
// the other side may ignore: a new Op, or new fields at the end of the header.
const Version = 1

// The PCI function.
const (
	VendorID = 0x1234
	DeviceID = 0x5c51

	// RegisterBytes is the size of BAR 0. Its registers have 32 bits, and can only be written.
	RegisterBytes = 4096
	// RegPage appends a page to the queue's memory: its guest-physical address divided by PageBytes.
	RegPage = 0
	// RegStart takes the Version, after the last page.
	RegStart = 4
	// RegDoorbell makes Ringo look at the queue. With DoorbellAcknowledge it drops the interrupt first.
	RegDoorbell         = 8
	DoorbellAcknowledge = 1
)

// Sizes of a queue.
const (
	PageBytes   = 2 << 20
	MinPages    = 2
	MaxPages    = 32
	Slots       = 512
	MaxTransfer = 1 << 20
	// MaxPaths is how many paths OpList returns at most.
	MaxPaths = 1024
)

// Op is the operation of a request.
type Op uint8

const (
	// OpNoData, OpDataIn and OpDataOut send a CDB through a path.
	OpNoData Op = iota
	OpDataIn
	OpDataOut
	// OpReset sends LOGICAL UNIT RESET through a path.
	OpReset
	// OpList returns a PathInfo for each path, as data.
	OpList
	// OpRescan has the adapters look for new LUNs. Packs before 0.4 answer NoPath.
	OpRescan
)

// Request is what Ringo writes into a slot.
type Request struct {
	Op        Op
	CDBLength uint8
	Timeout   uint16 // seconds
	Path      uint32 // PathInfo.ID
	Offset    uint32 // of the data in the queue's memory
	Length    uint32
	CDB       [16]byte
}

// Outcome says how far a command has come.
type Outcome uint8

const (
	// Answered: the logical unit has returned a status, or the reset or list has succeeded.
	Answered Outcome = iota
	// NoPath: the command was not sent, because the path does not exist any more.
	NoPath
	// Busy: the command was not sent, for lack of resources.
	Busy
	// Failed: the adapter has ended the command without a status, by an abort or a reset, or has
	// refused it. It is not executed later.
	Failed
	// Lost: the path has failed while it had the command, which may still be executed.
	Lost

	// unanswered is the outcome that Ringo presets in a new request's reply.
	unanswered Outcome = 0xff
)

// Reply is what the driver VM writes into a slot.
type Reply struct {
	Outcome     Outcome
	Status      uint8 // SCSI status
	SenseLength uint8
	Detail      uint8  // Linux's host status or errno, for messages
	Residual    uint32 // bytes that were not transferred
	Sense       [88]byte
}

// PathInfo describes one path to a logical unit that is a disk. One with ID 0 names only a port of
// the adapter, which need not have a path.
type PathInfo struct {
	ID          uint32 // not used again while the driver VM runs
	MaxTransfer uint32 // bytes
	Host        uint16 // Linux's numbers
	Channel     uint16
	Target      uint32
	LUN         uint64
	// The port names of a Fibre Channel path, else 0.
	InitiatorWWPN, TargetWWPN uint64
	// The SAS addresses of a SAS path, else 0.
	InitiatorSAS, TargetSAS uint64
}

// Ports returns the WWPNs or the SAS addresses of the path's ends; 0 if it has neither.
func (p *PathInfo) Ports() (initiator, target uint64) {
	if p.InitiatorWWPN != 0 {
		return p.InitiatorWWPN, p.TargetWWPN
	}
	return p.InitiatorSAS, p.TargetSAS
}

// header begins the queue's first page. The rings cannot overflow, since each has room for all slots.
type header struct {
	submitted counter // how many slots Ringo has put into submissions
	completed counter // how many the driver VM has put into completions
	sleeping  counter // 1: the driver VM needs an interrupt to see a submission
	paths     counter // changes when the list of paths does

	submissions [Slots]uint16
	completions [Slots]uint16
	slots       [Slots]struct {
		Request
		Reply
	}

	// Since release 0.4, a completion carries the tag of the request that it
	// ends. The tag tells successive uses of a slot apart.
	tagged         counter       // 1: the driver VM fills completionTags
	tags           [Slots]uint16 // the tag of each slot's request
	completionTags [Slots]uint16 // the tag of each entry in completions
}

// counter has a cache line to itself.
type counter struct {
	atomic.Uint32
	_ [60]byte
}

const headerBytes = uint32(unsafe.Sizeof(header{}))

func headerOf(page []byte) *header { return (*header)(unsafe.Pointer(&page[:headerBytes][0])) }
