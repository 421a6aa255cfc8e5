package pvscsirom

import . "ringo/x86/asm"

// The adapter's registers, and its command.
const (
	regCommand     = 0x0000
	regCommandData = 0x0004
	regKick        = 0x3014

	cmdSetUpRings = 3
)

// The indexes in the page of the rings' state. Each ring has one page.
const (
	requestsProduced    = ownState + 0
	completionsProduced = ownState + 12
	completionsConsumed = ownState + 16
)

// Fields of a request.
const (
	requestData        = 8
	requestDataLength  = 16
	requestSense       = 24
	requestSenseLength = 32
	requestFlags       = 36
	requestCDB         = 40
	requestCDBLength   = 56
	requestTag         = 65
	requestTarget      = 67
	requestSize        = 128

	flagToHost   = 1 << 3
	flagToDevice = 1 << 4
	simpleTag    = 0x20
	maxCDB       = 16
)

// Fields of a completion.
const (
	completionTransferred = 8
	completionSenseLength = 16
	completionHostStatus  = 20
	completionStatus      = 22
	completionSize        = 32

	// selectionTimeout is the adapter's status for a target that does not exist. UEFI has the same number.
	selectionTimeout = 0x11
)

// Fields of UEFI's request packet. The fields for writing follow those for reading, so the direction is an index.
const (
	packetBuffers     = 8
	packetSense       = 24
	packetCDB         = 32
	packetLengths     = 40
	packetCDBLength   = 48
	packetDirection   = 49
	packetHostStatus  = 50
	packetStatus      = 51
	packetSenseLength = 52

	directionWrite  = 1
	otherHostStatus = 0x7F
)

// setUpRings gives the adapter the rings in the memory in RBX.
func (d driver) setUpRings() {
	const pageCounts, statePage, requestPages, completionPages, size = 0, 8, 16, 16 + 256, 16 + 2*256
	d.Mov(Ptr(RBX, ownSetup+pageCounts).Dword(), Imm(1))
	d.Mov(Ptr(RBX, ownSetup+pageCounts+4).Dword(), Imm(1))
	pageNumber := func(field, page int64) {
		d.Lea(RAX, Ptr(RBX, page))
		d.Shr(RAX, Imm(12))
		d.Mov(Ptr(RBX, ownSetup+field), RAX)
	}
	pageNumber(statePage, ownState)
	pageNumber(requestPages, ownRequests)
	pageNumber(completionPages, ownCompletions)

	d.Mov(RDX, Ptr(RBX, ownRegisters))
	d.Mov(Ptr(RDX, regCommand).Dword(), Imm(cmdSetUpRings))
	d.Xor(ECX, ECX)
	d.Label("setUpRings.word")
	d.Mov(EAX, Ptr(RBX, ownSetup).Plus(RCX, 1))
	d.Mov(Ptr(RDX, regCommandData), EAX)
	d.Add(ECX, Imm(4))
	d.Cmp(ECX, Imm(size))
	d.JccShort(B, "setUpRings.word")
}

// passThru emits PassThru(This, *Target, Lun, *Packet, Event). It has no timeout: the node may hold a request while a pool
// is full, and the buffer must not be reused meanwhile.
//
// R8 has the direction, and R10 the entry of a ring.
func (d driver) passThru() {
	d.Label("passThru")
	d.requireUnit("invalid")
	d.Movzx(R8D, Ptr(R9, packetDirection).Byte())
	d.Cmp(R8D, Imm(directionWrite))
	d.Jcc(A, "unsupported")
	d.Cmp(Ptr(R9, packetCDBLength).Byte(), Imm(maxCDB))
	d.Jcc(A, "unsupported")

	d.ringEntry(ownRequests, requestsProduced, requestSize)
	d.fillRequest()
	d.Inc(Ptr(RCX, requestsProduced).Dword())
	d.Mov(RAX, Ptr(RCX, ownRegisters))
	d.Mov(Ptr(RAX, regKick).Dword(), Imm(0))

	d.Mov(EAX, Ptr(RCX, completionsConsumed))
	d.Label("passThru.wait")
	d.Pause()
	d.Cmp(EAX, Ptr(RCX, completionsProduced))
	d.JccShort(E, "passThru.wait")
	d.ringEntry(ownCompletions, completionsConsumed, completionSize)
	d.readCompletion()
	d.Inc(Ptr(RCX, completionsConsumed).Dword())

	d.Mov(Ptr(R9, packetHostStatus), DL)
	d.Test(EDX, EDX)
	d.JccShort(NZ, "passThru.failed")
	d.succeed() // also after a CHECK CONDITION, which the packet reports
	d.Label("passThru.failed")
	d.Cmp(EDX, Imm(selectionTimeout))
	d.JccShort(NE, "passThru.other")
	d.fail(timeout)
	d.Label("passThru.other")
	d.Mov(Ptr(R9, packetHostStatus).Byte(), Imm(otherHostStatus))
	d.fail(deviceError)
}

// ringEntry sets R10 to the entry of a ring that an index names.
func (d driver) ringEntry(ring, index int64, entrySize Imm) {
	d.Mov(R10D, entrySize)
	d.Imul(R10D, Ptr(RCX, index))
	d.And(R10D, Imm(pageSize-1))
	d.Lea(R10, Ptr(RCX, ring).Plus(R10, 1))
}

func (d driver) fillRequest() {
	d.clear(R10, requestSize)
	d.Mov(AL, Ptr(RDX, 0))
	d.Mov(Ptr(R10, requestTarget), AL)
	d.Mov(Ptr(R10, requestTag).Byte(), Imm(simpleTag))

	d.Mov(RAX, Ptr(R9, packetBuffers).Plus(R8, 8))
	d.Mov(Ptr(R10, requestData), RAX)
	d.Mov(EAX, Ptr(R9, packetLengths).Plus(R8, 4))
	d.Mov(Ptr(R10, requestDataLength), RAX)
	d.Mov(EAX, Imm(flagToHost))
	d.Mov(EDX, Imm(flagToDevice))
	d.Test(R8D, R8D)
	d.Cmov(NZ, EAX, EDX)
	d.Mov(Ptr(R10, requestFlags), EAX)

	d.Mov(RAX, Ptr(R9, packetSense))
	d.Mov(Ptr(R10, requestSense), RAX)
	d.Movzx(EAX, Ptr(R9, packetSenseLength).Byte())
	d.Mov(Ptr(R10, requestSenseLength), EAX)

	d.Mov(R11, Ptr(R9, packetCDB))
	d.Movzx(EDX, Ptr(R9, packetCDBLength).Byte())
	d.Mov(Ptr(R10, requestCDBLength), DL)
	d.JmpShort("fillRequest.next")
	d.Label("fillRequest.byte")
	d.Mov(AL, Ptr(R11, 0).Plus(RDX, 1))
	d.Mov(Ptr(R10, requestCDB).Plus(RDX, 1), AL)
	d.Label("fillRequest.next")
	d.Dec(EDX)
	d.JccShort(NS, "fillRequest.byte")
}

// readCompletion fills in the packet, and leaves the adapter's status in EDX.
func (d driver) readCompletion() {
	d.Mov(EAX, Ptr(R10, completionTransferred))
	d.Mov(Ptr(R9, packetLengths).Plus(R8, 4), EAX)
	d.Mov(AL, Ptr(R10, completionSenseLength))
	d.Mov(Ptr(R9, packetSenseLength), AL)
	d.Mov(AL, Ptr(R10, completionStatus))
	d.Mov(Ptr(R9, packetStatus), AL)
	d.Movzx(EDX, Ptr(R10, completionHostStatus).Word())
}
