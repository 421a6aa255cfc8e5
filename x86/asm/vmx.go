package asm

// The instructions of VT-x. Their register operands have the size of the mode.

// Vmxon enters VMX operation with the region whose address is in m.
func (a *Asm) Vmxon(m Mem) { a.vmxPointer("vmxon", 0xf3, 6, m) }

// Vmclear writes the VMCS whose address is in m to memory, and makes it clear.
func (a *Asm) Vmclear(m Mem) { a.vmxPointer("vmclear", 0x66, 6, m) }

// Vmptrld makes the VMCS whose address is in m current.
func (a *Asm) Vmptrld(m Mem) { a.vmxPointer("vmptrld", 0, 6, m) }

// Vmptrst stores the address of the current VMCS.
func (a *Asm) Vmptrst(m Mem) { a.vmxPointer("vmptrst", 0, 7, m) }

func (a *Asm) vmxPointer(name string, prefix byte, ext Reg, m Mem) {
	a.emit(inst{name: name, prefix: prefix, op: []byte{0x0f, 0xc7}, reg: ext, rm: m})
}

// Vmread reads a field of the current VMCS.
func (a *Asm) Vmread(dst Operand, field Reg) { a.vmxField("vmread", 0x78, field, dst) }

// Vmwrite writes one.
func (a *Asm) Vmwrite(field Reg, src Operand) { a.vmxField("vmwrite", 0x79, field, src) }

func (a *Asm) vmxField(name string, op byte, field Reg, rm Operand) {
	if isImm(rm) {
		a.badOperands(name)
		return
	}
	a.emit(inst{name: name, op: []byte{0x0f, op}, reg: field, rm: rm})
}

// Invept drops translations of the EPT pointer in the descriptor m.
func (a *Asm) Invept(how Reg, m Mem) {
	a.emit(inst{name: "invept", prefix: 0x66, op: []byte{0x0f, 0x38, 0x80}, reg: how, rm: m})
}

// Invvpid drops translations of the VPID in the descriptor m.
func (a *Asm) Invvpid(how Reg, m Mem) {
	a.emit(inst{name: "invvpid", prefix: 0x66, op: []byte{0x0f, 0x38, 0x81}, reg: how, rm: m})
}

// Vmlaunch enters the guest of a clear VMCS.
func (a *Asm) Vmlaunch() { a.op(0x0f, 0x01, 0xc2) }

// Vmresume enters the guest of a VMCS that was launched before.
func (a *Asm) Vmresume() { a.op(0x0f, 0x01, 0xc3) }

// Vmxoff leaves VMX operation.
func (a *Asm) Vmxoff() { a.op(0x0f, 0x01, 0xc4) }
