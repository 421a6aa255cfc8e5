package nodetest

import "ringo/x86/asm"

// LedgerType is the EtherType of the guest ledger, which needs 4 MiB, a virtio disk and a virtio NIC. A request
// has the Request and Logged of a LedgerRecord, and its answer is that record. Both are little-endian.
const LedgerType = 0x88B5

// LedgerRecord is the state of that guest after a request.
type LedgerRecord struct {
	Request uint32 // the client's number, from 1
	// Logged, if not 0, has the record written to sector Request and to sector 0, and flushed, before the answer.
	Logged uint32
	Boot   uint32 // the first Request since the guest's start
	Count  uint32 // of requests since then
	Writes uint32 // how many of them were Logged
	Errors uint32 // stale pages, stale reads of sector 0, and failed disk requests
	TSC    uint64
	// Hashes[n%64] is a hash of the first n requests and their times.
	Hashes [64]uint32
}

// The guest's memory.
const (
	ledgerRecord  = 0x20_0000
	ledgerRead    = 0x20_1000 // sector 0
	ledgerCommand = 0x20_2000 // of virtio-blk
	ledgerStatus  = ledgerCommand + 16
	ledgerIn      = 0x20_3000 // a virtio-net header, and a frame
	ledgerOut     = 0x20_4000
	ledgerRings   = 0x21_0000
	ledgerPages   = 0x30_0000 // each has a copy of one of the Hashes
)

const (
	netHeader   = 12
	bothHeaders = netHeader + 14
	sectorSize  = 512

	blkRead, blkWrite, blkFlush = 0, 1, 4
)

var (
	diskQueue    = virtqueue{bar: 0xD000_0000, rings: ledgerRings}
	receiveQueue = virtqueue{bar: 0xD010_0000, rings: ledgerRings + 0x3000}
	sendQueue    = virtqueue{bar: 0xD010_0000, rings: ledgerRings + 0x6000, index: 1}
)

// ledger keeps the latest hash in EBP.
func ledger(a *asm.Asm) {
	const request, logged, boot, count, writes, faults, tsc, hashes = 0, 4, 8, 12, 16, 20, 24, 32
	const netID, blkID, flushFeature = 1, 2, 1 << 9
	field := func(offset int64) asm.Mem { return dword(ledgerRecord + offset) }
	move := func(to, from asm.Mem) {
		a.Mov(asm.EAX, from)
		a.Mov(to, asm.EAX)
	}
	expect := func(x, y asm.Operand) {
		equal := a.Unique("equal")
		a.Cmp(x, y)
		a.Jcc(asm.E, equal)
		a.Inc(field(faults))
		a.Label(equal)
	}
	disk := func(op int64, data ...buffer) {
		poke(a, ledgerCommand, op)
		poke(a, ledgerStatus, 0xFF)
		diskQueue.transfer(a, append(append([]buffer{{ledgerCommand, 16, false}}, data...), buffer{ledgerStatus, 1, true})...)
		expect(dword(ledgerStatus), asm.Imm(0))
	}
	record := buffer{ledgerRecord, sectorSize, false}

	setUpMSI(a)
	startVirtio(a, blkID, flushFeature, diskQueue)
	startVirtio(a, netID, 0, receiveQueue, sendQueue)
	a.Label("next")
	receiveQueue.transfer(a, buffer{ledgerIn, 2048, true})
	a.Cmp(dword(ledgerIn+bothHeaders-2).Word(), asm.Imm(LedgerType>>8|LedgerType&0xFF<<8))
	a.Jcc(asm.NE, "next")
	move(field(logged), dword(ledgerIn+bothHeaders+logged))
	move(field(request), dword(ledgerIn+bothHeaders+request))
	a.Cmp(field(count), asm.Imm(0))
	a.Jcc(asm.NE, "count")
	a.Mov(field(boot), asm.EAX)

	a.Label("count")
	a.Inc(field(count))
	a.Rdtsc()
	a.Mov(field(tsc), asm.EAX)
	a.Mov(field(tsc+4), asm.EDX)
	a.Rol(asm.EBP, asm.Imm(7))
	a.Add(asm.EBP, asm.EAX)
	a.Xor(asm.EBP, field(request))
	hash, page := asm.Ptr(asm.EBX, ledgerRecord+hashes), asm.Ptr(asm.ECX, ledgerPages)
	a.Mov(asm.EBX, field(count))
	a.And(asm.EBX, asm.Imm(len(LedgerRecord{}.Hashes)-1))
	a.Mov(asm.ECX, asm.EBX)
	a.Shl(asm.EBX, asm.Imm(2))
	a.Shl(asm.ECX, asm.Imm(12))
	a.Mov(asm.EAX, hash)
	expect(page, asm.EAX)
	a.Mov(hash, asm.EBP)
	a.Mov(page, asm.EBP)

	a.Cmp(field(logged), asm.Imm(0))
	a.Jcc(asm.E, "answer")
	a.Cmp(field(writes), asm.Imm(0))
	a.Jcc(asm.E, "log")
	disk(blkRead, buffer{ledgerRead, sectorSize, true})
	a.Mov(asm.EAX, dword(ledgerRead+writes))
	expect(field(writes), asm.EAX)
	a.Label("log")
	a.Inc(field(writes))
	move(dword(ledgerCommand+8), field(request))
	disk(blkWrite, record)
	poke(a, ledgerCommand+8, 0)
	disk(blkWrite, record)
	disk(blkFlush)

	a.Label("answer")
	for _, x := range [][2]int64{{10, 10}, {0, 6}, {2, 8}, {6, 0}, {8, 2}} { // the type, and the addresses swapped
		move(dword(ledgerOut+netHeader+x[0]), dword(ledgerIn+netHeader+x[1]))
	}
	sendQueue.transfer(a, buffer{ledgerOut, bothHeaders, false}, record)
	a.Jmp("next")
}
