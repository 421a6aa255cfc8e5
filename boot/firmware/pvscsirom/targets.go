package pvscsirom

import . "ringo/x86/asm"

// The protocol names a target by 16 bytes. Here the first is its number, and the others are zero. Each target has only
// LUN 0.
const lastTarget = 64

// scsiNode is the header of a device path's node: a messaging path of the subtype SCSI, with 8 bytes. The target and the
// LUN follow, with 16 bits each.
const scsiNode, scsiNodeSize = 0x0008_02_03, 8

// requireUnit jumps unless RDX points at a target, and R8 is its LUN.
func (d driver) requireUnit(otherwise string) {
	d.Cmp(Ptr(RDX, 0).Byte(), Imm(lastTarget))
	d.Jcc(A, otherwise)
	d.Test(R8, R8)
	d.Jcc(NZ, otherwise)
}

// getNextTarget emits GetNextTarget(This, **Target), and GetNextTargetLun, which also has *Lun. A target of all ones
// precedes the first.
func (d driver) getNextTarget() {
	d.Label("getNextTargetLun")
	d.Mov(Ptr(R8, 0).Qword(), Imm(0))
	d.Label("getNextTarget")
	d.Mov(RDX, Ptr(RDX, 0))
	d.Mov(RAX, Ptr(RDX, 0))
	d.Inc(RAX)
	d.Cmp(RAX, Imm(lastTarget+1))
	d.Jcc(E, "notFound")
	d.Jcc(A, "invalid")
	d.Mov(Ptr(RDX, 0), RAX)
	d.Mov(Ptr(RDX, 8).Qword(), Imm(0))
	d.succeed()
}

// buildDevicePath emits BuildDevicePath(This, *Target, Lun, **DevicePath).
func (d driver) buildDevicePath() {
	const frame = 0x28 // with two pushes, it aligns the stack
	d.Label("buildDevicePath")
	d.requireUnit("notFound")
	d.Push(RBX)
	d.Push(RSI)
	d.Sub(RSP, Imm(frame))
	d.Movzx(EBX, Ptr(RDX, 0).Byte())
	d.Mov(RSI, R9)

	d.Mov(RAX, Ptr(RCX, ownServices))
	d.Mov(ECX, Imm(bootServicesData))
	d.Mov(EDX, Imm(scsiNodeSize))
	d.Mov(R8, RSI)
	d.CallTo(Ptr(RAX, bootAllocatePool).Qword())
	d.Test(RAX, RAX)
	d.JccShort(S, "buildDevicePath.return")
	d.Mov(RCX, Ptr(RSI, 0))
	d.Mov(Ptr(RCX, 0).Dword(), Imm(scsiNode))
	d.Mov(Ptr(RCX, 4), EBX)

	d.Label("buildDevicePath.return")
	d.Add(RSP, Imm(frame))
	d.Pop(RSI)
	d.Pop(RBX)
	d.Ret()
}

// getTargetLun emits GetTargetLun(This, *DevicePath, **Target, *Lun).
func (d driver) getTargetLun() {
	d.Label("getTargetLun")
	d.Cmp(Ptr(RDX, 0).Dword(), Imm(scsiNode))
	d.Jcc(NE, "unsupported")
	d.Mov(EAX, Ptr(RDX, 4)) // a LUN makes it too large
	d.Cmp(EAX, Imm(lastTarget))
	d.Jcc(A, "notFound")
	d.Mov(R8, Ptr(R8, 0))
	d.Mov(Ptr(R8, 0), RAX)
	d.Mov(Ptr(R8, 8).Qword(), Imm(0))
	d.Mov(Ptr(R9, 0).Qword(), Imm(0))
	d.succeed()
}
