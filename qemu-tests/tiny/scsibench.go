package tiny

import (
	. "ringo/x86/asm"
)

// VirtioBlockBench is the disk benchmark for the first virtio-blk device.
func VirtioBlockBench(name string, reads int) []byte {
	return requestBench(name, reads, benchDriver{
		function: withID(0x1AF4, 0x1042), start: (*Guest).startVirtioBlock, submit: (*Guest).submitVirtioBlock, handle: (*Guest).handleVirtioBlock,
	})
}

// VirtioSCSIBench is the disk benchmark for target 0 of the first virtio-scsi controller.
func VirtioSCSIBench(name string, reads int) []byte {
	return requestBench(name, reads, benchDriver{
		function: withID(0x1AF4, 0x1048), start: (*Guest).startVirtioSCSI, submit: (*Guest).submitVirtioSCSI, handle: (*Guest).handleVirtioSCSI,
	})
}

// PVSCSIBench is the disk benchmark for target 0 of the first PVSCSI adapter.
func PVSCSIBench(name string, reads int) []byte {
	return requestBench(name, reads, benchDriver{
		function: withID(0x15AD, 0x07C0), start: (*Guest).startPVSCSI, submit: (*Guest).submitPVSCSI, handle: (*Guest).handlePVSCSI,
	})
}

// Virtio 1.2, sections 2.7 and 4.1. The queue has two chains that never change: that of a read, and that of a write.
const (
	virtqDescriptors, virtqAvailable, virtqUsed = diskPages, diskPages + 0x1000, diskPages + 0x2000
	virtioRequest, virtioResponse               = diskPages + 0x3000, diskPages + 0x3100
	virtqSize, chainLength                      = 16, 3
)

// findVirtio sets EDI to the address of one of a virtio device's structures, and EBP to the offset of its capability.
func (g *Guest) findVirtio(kind int64) {
	const vendorSpecific = 9
	next := g.Unique("virtio")
	g.readConfig(Imm(0x34))
	g.Shl(EAX, Imm(8))
	g.Label(next)
	g.Movzx(EBP, AX)
	g.Shr(EBP, Imm(8))
	g.readConfig(EBP)
	g.Mov(ECX, EAX)
	g.And(ECX, Imm(0xFF00_00FF))
	g.Cmp(ECX, Imm(kind<<24|vendorSpecific))
	g.Jcc(NE, next)
	g.Lea(ECX, Ptr(RBP, 4))
	g.readConfig(ECX)
	g.Movzx(ECX, AL)
	g.mapBAR()
	g.Lea(ECX, Ptr(RBP, 8))
	g.readConfig(ECX)
	g.Add(EDI, EAX)
}

// startVirtio starts one queue, and sets R8 to its doorbell.
func (g *Guest) startVirtio(queue int64) {
	const (
		common, doorbells                     = 1, 2
		featureSelect, status                 = 0x08, 0x14
		queueSelect, size, vector, enable     = 0x16, 0x18, 0x1A, 0x1C
		doorbellIndex, addresses              = 0x1E, 0x20
		found, featuresOK, driverOK, version1 = 3, 8, 4, 1
	)
	g.enableMSIX(0, diskVector)
	g.findVirtio(common)
	g.Mov(R8D, EDI)
	g.Mov(Ptr(R8, status).Byte(), Imm(0))
	g.Mov(Ptr(R8, status).Byte(), Imm(found))
	g.stores(R8, featureSelect, 1, version1)
	g.Mov(Ptr(R8, status).Byte(), Imm(found|featuresOK))
	g.Mov(Ptr(R8, queueSelect).Word(), Imm(queue))
	g.Mov(Ptr(R8, size).Word(), Imm(virtqSize))
	g.Mov(Ptr(R8, vector).Word(), Imm(0))
	g.stores(R8, addresses, virtqDescriptors, 0, virtqAvailable, 0, virtqUsed, 0)
	g.Mov(Ptr(R8, enable).Word(), Imm(1))
	g.Mov(Ptr(R8, status).Byte(), Imm(found|featuresOK|driverOK))

	g.Movzx(R8D, Ptr(R8, doorbellIndex).Word())
	g.findVirtio(doorbells)
	g.Lea(ECX, Ptr(RBP, 16))
	g.readConfig(ECX) // the distance between doorbells
	g.Imul(R8D, EAX)
	g.Add(R8D, EDI)
}

// virtioBuffer is a descriptor's content.
type virtioBuffer struct {
	at, size    int64
	deviceFills bool
}

func (g *Guest) virtioChains(read, write [chainLength]virtioBuffer) {
	const hasNext, deviceFills = 1, 2
	g.Mov(EDI, Imm(virtqDescriptors))
	for i, b := range append(read[:], write[:]...) {
		var flags int64
		if b.deviceFills {
			flags = deviceFills
		}
		if i%chainLength != chainLength-1 {
			flags |= hasNext | int64(i+1)<<16
		}
		g.stores(RDI, 16*int64(i), b.at, 0, b.size, flags)
	}
}

func (g *Guest) offerVirtio(queue int64) {
	g.Mov(EDI, R9D)
	g.And(EDI, Imm(virtqSize-1))
	g.Lea(EAX, Ptr(R12, 0).Plus(R12, chainLength-1))
	g.Mov(Ptr(RDI, virtqAvailable+4).Plus(RDI, 1), AX)
	g.Inc(Abs(virtqAvailable + 2).Word())
	g.Sti()
	g.Mov(Ptr(R8, 0).Word(), Imm(queue))
}

func (g *Guest) startVirtioBlock() {
	header, status := virtioBuffer{virtioRequest, 16, false}, virtioBuffer{virtioResponse, 1, true}
	g.virtioChains([...]virtioBuffer{header, {diskData, 0x1000, true}, status}, [...]virtioBuffer{header, {diskData, 0x1000, false}, status})
	g.startVirtio(0)
}

func (g *Guest) submitVirtioBlock() {
	g.Mov(Abs(virtioRequest), R12D)
	g.Mov(Abs(virtioRequest+8), ESI)
	g.Mov(Abs(virtioResponse).Byte(), Imm(0xFF))
	g.offerVirtio(0)
}

func (g *Guest) handleVirtioBlock() { g.Cmp(Abs(virtioResponse).Byte(), Imm(0)) }

// Virtio 1.2, section 5.6.
const (
	virtioSCSIQueue  = 2
	virtioSCSICDB    = virtioRequest + 19
	virtioSCSIStatus = virtioResponse + 10 // and then the controller's
)

func (g *Guest) startVirtioSCSI() {
	request, response := virtioBuffer{virtioRequest, 51, false}, virtioBuffer{virtioResponse, 108, true}
	g.virtioChains([...]virtioBuffer{request, response, {diskData, 0x1000, true}}, [...]virtioBuffer{request, {diskData, 0x1000, false}, response})
	g.Mov(Abs(virtioRequest).Dword(), Imm(0x40_00_01)) // target 0, LUN 0
	g.startVirtio(virtioSCSIQueue)
}

func (g *Guest) submitVirtioSCSI() {
	g.Mov(EDI, Imm(virtioSCSICDB))
	g.fillCDB(0)
	g.Mov(Abs(virtioSCSIStatus).Word(), Imm(-1))
	g.offerVirtio(virtioSCSIQueue)
}

func (g *Guest) handleVirtioSCSI() {
	g.Movzx(EAX, Abs(virtioSCSIStatus).Word())
	g.testSCSIStatus()
}

// fillCDB writes a READ (10) or a WRITE (10) of 8 blocks, at an offset from RDI.
func (g *Guest) fillCDB(offset int64) {
	const read = 0x28
	g.Lea(EAX, Ptr(R12, read).Plus(R12, 1))
	g.Mov(Ptr(RDI, offset), AL)
	g.Mov(EAX, ESI)
	g.Rol(AX, Imm(8))
	g.Mov(Ptr(RDI, offset+4), AX)
	g.Mov(Ptr(RDI, offset+8).Byte(), Imm(8))
}

// testSCSIStatus sets ZF if EAX is 0. It forgives the first command, which meets the unit attention of the reset.
func (g *Guest) testSCSIStatus() {
	g.Test(R9D, R9D)
	g.Cmov(Z, EAX, R9D)
	g.Test(EAX, EAX)
}

// Linux's vmw_pvscsi.h.
const (
	pvscsiCommand, pvscsiData, pvscsiMask, pvscsiKick = 0, 4, 0x2010, 0x4018

	pvscsiState, pvscsiRequests, pvscsiCompletions, pvscsiSetup = diskPages, diskPages + 0x1000, diskPages + 0x2000, diskPages + 0x3000
)

func (g *Guest) startPVSCSI() {
	const reset, setUpRings, setupSize, completions = 1, 3, 528, 3
	g.mapRegisters(0)
	g.stores(R8, pvscsiCommand, reset)
	g.enableMSI(diskVector)
	g.Mov(EDI, Imm(pvscsiSetup))
	g.stores(RDI, 0, 1, 1, pvscsiState>>12, 0, pvscsiRequests>>12)
	g.stores(RDI, 272, pvscsiCompletions>>12)
	g.stores(R8, pvscsiCommand, setUpRings)
	g.Label("pvscsi.word")
	g.Mov(EAX, Ptr(RDI, 0))
	g.Mov(Ptr(R8, pvscsiData), EAX)
	g.Add(EDI, Imm(4))
	g.Cmp(EDI, Imm(pvscsiSetup+setupSize))
	g.Jcc(B, "pvscsi.word")
	g.stores(R8, pvscsiMask, completions)
}

// ringEntry sets EDI to the entry of command R9 in a ring of one page.
func (g *Guest) ringEntry(ring, shift int64) {
	g.Mov(EDI, R9D)
	g.Shl(EDI, Imm(shift))
	g.And(EDI, Imm(0xFFF))
	g.Add(EDI, Imm(ring))
}

func (g *Guest) submitPVSCSI() {
	g.ringEntry(pvscsiRequests, 7)
	g.stores(RDI, 0, 1, 0, diskData, 0, 0x1000)
	g.Lea(EAX, Ptr(R12, 1))
	g.Shl(EAX, Imm(3))
	g.Mov(Ptr(RDI, 36), EAX) // the direction
	g.fillCDB(40)
	g.Mov(Ptr(RDI, 56).Byte(), Imm(10))
	g.Inc(Abs(pvscsiState).Dword())
	g.Sti()
	g.Mov(Ptr(R8, pvscsiKick).Dword(), Imm(0))
}

func (g *Guest) handlePVSCSI() {
	g.ringEntry(pvscsiCompletions, 5)
	g.Inc(Abs(pvscsiState + 16).Dword())
	g.Mov(EAX, Ptr(RDI, 20))
	g.testSCSIStatus()
}
