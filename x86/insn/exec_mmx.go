package insn

import (
	"encoding/binary"

	"ringo/x86"
)

// Bits of the x87 status word.
const (
	fswES       = 1 << 7 // an exception that is not masked waits
	fswTopShift = 11
	fswTop      = 7 << fswTopShift
)

// enterMMX does to the x87 state what every MMX instruction does: the stack begins at
// register 0 and no register is empty (SDM volume 1, section 9.5.1 "MMX Instructions
// and the x87 FPU Tag Word"). The image has the registers in the order of the stack.
func (e *Emulator) enterMMX() {
	image := e.s.XSAVE[:]
	if !e.hasX87() {
		header := image[x86.XSaveHeader:]
		x86.ClearX87(&e.s.XSAVE)
		binary.LittleEndian.PutUint64(header, binary.LittleEndian.Uint64(header)|x86.XCR0X87)
	}
	status := binary.LittleEndian.Uint16(image[x86.XSaveFSW:])
	if top := int(status >> fswTopShift & 7); top != 0 {
		var stack [x86.XSaveXMM0 - x86.XSaveST0]byte
		n := copy(stack[:], image[x86.XSaveST0:])
		copy(image[x86.XSaveST0+16*top:], stack[:n-16*top])
		copy(image[x86.XSaveST0:], stack[n-16*top:])
	}
	binary.LittleEndian.PutUint16(image[x86.XSaveFSW:], status&^fswTop)
	image[x86.XSaveFTW] = 0xFF
}

// mmx is the place of an MMX register in the image.
func (e *Emulator) mmx(reg uint8) []byte {
	return e.s.XSAVE[x86.XSaveST0+16*int(reg&7):][:10]
}

// loadMMX puts v into a register. Its exponent becomes all ones.
func (e *Emulator) loadMMX(reg uint8, v uint64) {
	p := e.mmx(reg)
	binary.LittleEndian.PutUint64(p, v)
	p[8], p[9] = 0xFF, 0xFF
}

// doMMX executes MOVD, MOVQ and MOVNTQ. The x87 state changes only once memory has been
// reached.
func (e *Emulator) doMMX() error {
	in, v := e.in, &e.in.vec
	if binary.LittleEndian.Uint16(e.s.XSAVE[x86.XSaveFSW:])&fswES != 0 && e.hasX87() {
		return e.raise(x86.VectorMF)
	}
	var access Access
	if v.store {
		access = AccessWrite
	}
	p, err := e.translate(in.Mem.Seg, e.effective(&in.Mem, in.AddrSize), v.size, access)
	if err != nil {
		return err
	}
	if v.store {
		e.enterMMX()
		return e.store(&p, binary.LittleEndian.Uint64(e.mmx(in.Args[1].Reg)))
	}
	x, err := e.load(&p)
	if err != nil {
		return err
	}
	e.enterMMX()
	e.loadMMX(in.Args[0].Reg, x)
	return nil
}

// hasX87 reports whether the image has x87 state that is not the initial one.
func (e *Emulator) hasX87() bool {
	return binary.LittleEndian.Uint64(e.s.XSAVE[x86.XSaveHeader:])&x86.XCR0X87 != 0
}
