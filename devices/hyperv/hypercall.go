package hyperv

import (
	"bytes"
	"encoding/binary"

	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86"
)

// Enlightened is what hypercalls need of the host.
type Enlightened struct {
	// VMCALL reports whether the host's processor has that instruction, and not VMMCALL.
	VMCALL bool
	// FlushTLBs flushes the TLBs of a set of vCPUs; see vcpu.VM.
	FlushTLBs func(set uint64)
}

// The contents of the hypercall page, for 32-bit and 64-bit mode. Each begins with ENDBR64.
var (
	refusingCode = []byte{0xF3, 0x0F, 0x1E, 0xFA, 0x31, 0xD2, 0xB8, invalidCode, 0, 0, 0, 0xC3} // xor edx, edx; mov eax, 2; ret
	vmcallCode   = []byte{0xF3, 0x0F, 0x1E, 0xFA, 0x0F, 0x01, 0xC1, 0xC3}
	vmmcallCode  = []byte{0xF3, 0x0F, 0x1E, 0xFA, 0x0F, 0x01, 0xD9, 0xC3}
)

// pageCode returns the page's code on this host, and on one of the other vendor.
func (h *Interface) pageCode() (here, other []byte) {
	switch e := h.cfg.Enlightened; {
	case e == nil:
		return refusingCode, nil
	case e.VMCALL:
		return vmcallCode, vmmcallCode
	}
	return vmmcallCode, vmcallCode
}

// setHypercall enables the page only for a guest that has said who it is.
func (h *Interface) setHypercall(v uint64) bool {
	if h.hypercall&hypercallLocked != 0 {
		return true
	}
	if h.guestID == 0 {
		v &^= enabled
	}
	if code, _ := h.pageCode(); v&enabled != 0 && h.cfg.Memory.WriteAt(code, pageOf(v)) != nil {
		return false
	}
	h.hypercall = v
	return true
}

// followVendor rewrites the page of a guest that was restored from a host of the other vendor. Both
// instructions have the same length, so a vCPU may be anywhere in it.
func (h *Interface) followVendor() {
	here, other := h.pageCode()
	if other == nil || h.hypercall&enabled == 0 {
		return
	}
	found, at := make([]byte, len(other)), pageOf(h.hypercall)
	if h.cfg.Memory.ReadAt(found, at) == nil && bytes.Equal(found, other) {
		_ = h.cfg.Memory.WriteAt(here, at) // it was just read
	}
}

// publish tells the vCPUs' loops which parts of the interface they serve.
func (h *Interface) publish() {
	if h.cfg.Enlightened == nil {
		return
	}
	parts := uint32(vcpu.HyperVAPIC)
	if h.hypercall&enabled != 0 {
		parts |= vcpu.HyperVCalls
	}
	for _, a := range h.cfg.Areas {
		a.HyperV.Store(parts)
	}
}

// Call codes.
const (
	callFlushSpace = 0x02
	callFlushList  = 0x03
	callSpinWait   = 0x08
	callSendIPI    = 0x0B
)

// Status codes.
const (
	success          = 0
	invalidCode      = 2
	invalidInput     = 3
	invalidAlignment = 4
	invalidParameter = 5
)

// call is a hypercall's registers.
type call struct{ control, input, output uint64 }

func (c call) code() uint16     { return uint16(c.control) }
func (c call) fast() bool       { return c.control&(1<<16) != 0 }
func (c call) repCount() uint64 { return c.control >> 32 & 0xFFF }
func (c call) repStart() uint64 { return c.control >> 48 & 0xFFF }

// wellFormed checks the control value. No call here has a variable header.
func (c call) wellFormed() bool {
	const used = 0x0FFF_0FFF_0001_FFFF
	if c.code() == callFlushList {
		return c.control&^used == 0 && c.repStart() < c.repCount()
	}
	return c.control>>17 == 0
}

// Hypercall serves a hypercall of a guest's kernel, and puts its result into the registers.
func (h *Interface) Hypercall(gpr *[x86.NumGPR]uint64, mode64 bool) {
	if mode64 {
		gpr[x86.RAX] = h.serve(call{gpr[x86.RCX], gpr[x86.RDX], gpr[x86.R8]})
		return
	}
	pair := func(high, low int) uint64 { return gpr[high]<<32 | gpr[low]&0xFFFF_FFFF }
	result := h.serve(call{pair(x86.RDX, x86.RAX), pair(x86.RBX, x86.RCX), pair(x86.RDI, x86.RSI)})
	gpr[x86.RDX], gpr[x86.RAX] = result>>32, result&0xFFFF_FFFF
}

func (h *Interface) serve(c call) (result uint64) {
	var run func(call) uint64
	switch c.code() {
	case callFlushSpace, callFlushList:
		run = h.flush
	case callSendIPI:
		run = h.sendIPI
	case callSpinWait:
		run = func(call) uint64 { return success } // the exit has let other threads run
	default:
		return invalidCode
	}
	switch {
	case !c.wellFormed():
		return invalidInput
	case !c.fast() && c.input%8 != 0:
		return invalidAlignment
	}
	return run(c)
}

// read returns the first words of a call's input. Only two fit into registers.
func (h *Interface) read(c call, n int) (words [3]uint64, ok bool) {
	if c.fast() {
		return [3]uint64{c.input, c.output}, n <= 2
	}
	var b [24]byte
	if c.input%pageSize+uint64(8*n) > pageSize || h.cfg.Memory.ReadAt(b[:8*n], memory.GPA(c.input)) != nil {
		return words, false
	}
	for i := range n {
		words[i] = binary.LittleEndian.Uint64(b[8*i:])
	}
	return words, true
}

// flush drops all translations of the vCPUs, whatever the address space and the list of pages.
func (h *Interface) flush(c call) uint64 {
	in, ok := h.read(c, 3)
	if !ok {
		return invalidInput
	}
	h.cfg.Enlightened.FlushTLBs(vcpu.HyperVFlushSet(&in))
	return success | c.repCount()<<32
}

func (h *Interface) sendIPI(c call) uint64 {
	in, ok := h.read(c, 2)
	vector, set := in[0], in[1]
	switch {
	case !ok:
		return invalidInput
	case vector < firstVector || vector > 0xFF:
		return invalidParameter
	}
	for _, p := range h.cpus {
		if set>>p.id&1 != 0 {
			p.interrupt(uint8(vector))
		}
	}
	return success
}
