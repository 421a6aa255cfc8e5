package nodetest

import "ringo/x86/asm"

// writeOnce writes sector 0 of a virtio disk, flushes it if told to, and prints "ready".
func writeOnce(a *asm.Asm, flush bool) {
	const blkID, flushFeature = 2, 1 << 9
	command, status := buffer{ledgerCommand, 16, false}, buffer{ledgerStatus, 1, true}
	setUpMSI(a)
	startVirtio(a, blkID, flushFeature, diskQueue)
	poke(a, ledgerCommand, blkWrite)
	diskQueue.transfer(a, command, buffer{ledgerRecord, sectorSize, false}, status)
	if flush {
		poke(a, ledgerCommand, blkFlush)
		diskQueue.transfer(a, command, status)
	}
	write(a, "ready\r\n")
	a.Label("idle")
	a.Hlt()
	a.Jmp("idle")
}
