package insn

import (
	"math/bits"

	"ringo/x86"
)

// multiply returns the product of two operands of size bytes in two halves. wide says
// that the low half alone is another number.
func multiply(a, b uint64, size uint8, signed bool) (high, low uint64, wide bool) {
	mask, width := sizeMask(size), 8*uint(size)
	a, b = a&mask, b&mask
	if signed {
		a, b = signExtend(a, size), signExtend(b, size)
	}
	high, low = bits.Mul64(a, b)
	if signed {
		high -= a>>63*b + b>>63*a
	}
	if size < 8 { // the product has at most 64 bits
		high, low = low>>width&mask, low&mask
	}
	fill := uint64(0)
	if signed && low>>(width-1) != 0 {
		fill = mask
	}
	return high, low, high != fill
}

// divide divides high:low by d, each of size bytes. ok is false where the processor
// raises #DE: d is 0, or the quotient does not fit.
func divide(high, low, d uint64, size uint8, signed bool) (quotient, rest uint64, ok bool) {
	mask, width := sizeMask(size), 8*uint(size)
	high, low, d = high&mask, low&mask, d&mask
	if size < 8 { // the dividend has at most 64 bits
		high, low = 0, high<<width|low
	}
	var negative, opposite bool
	if signed {
		if size < 8 {
			low = signExtend(low, 2*size)
			high = -(low >> 63)
		}
		d = signExtend(d, size)
		negative = high>>63 != 0
		opposite = negative != (d>>63 != 0)
		if negative {
			var borrow uint64
			low, borrow = bits.Sub64(0, low, 0)
			high, _ = bits.Sub64(0, high, borrow)
		}
		if d>>63 != 0 {
			d = -d
		}
	}
	if high >= d {
		return 0, 0, false
	}
	quotient, rest = bits.Div64(high, low, d)
	limit := mask
	if signed {
		limit >>= 1
	}
	if opposite {
		limit++
	}
	if quotient > limit {
		return 0, 0, false
	}
	if opposite {
		quotient = -quotient
	}
	if negative {
		rest = -rest
	}
	return quotient & mask, rest & mask, true
}

// accumulator returns the two halves of MUL's result and DIV's dividend: AH and AL, or
// RDX and RAX in the operand size.
func accumulator(size uint8) (high, low Operand) {
	if size == 1 {
		return Operand{Kind: KindReg, Reg: x86.RAX, High: true, Size: 1}, Operand{Kind: KindReg, Reg: x86.RAX, Size: 1}
	}
	return Operand{Kind: KindReg, Reg: x86.RDX, Size: size}, Operand{Kind: KindReg, Reg: x86.RAX, Size: size}
}

// doMultiply executes MUL and IMUL of one operand. Flags that are not defined stay as
// they are, here and below.
func (e *Emulator) doMultiply() error {
	src := &e.in.Args[0]
	v, err := e.get(src)
	if err != nil {
		return err
	}
	toHigh, toLow := accumulator(src.Size)
	high, low, wide := multiply(e.reg(&toLow), v, src.Size, e.in.act == actImul)
	e.setReg(&toLow, low)
	e.setReg(&toHigh, high)
	e.setWide(wide)
	return nil
}

// doMultiplyTo executes IMUL of two and three operands.
func (e *Emulator) doMultiplyTo() error {
	dst, src, factor := &e.in.Args[0], &e.in.Args[1], &e.in.Args[2]
	if factor.Kind == KindNone {
		factor = dst
	}
	v, err := e.get(src)
	if err != nil {
		return err
	}
	w, err := e.get(factor)
	if err != nil {
		return err
	}
	_, low, wide := multiply(v, w, dst.Size, true)
	e.setReg(dst, low)
	e.setWide(wide)
	return nil
}

// setWide sets the flags of a multiplication.
func (e *Emulator) setWide(wide bool) {
	var flags uint64
	if wide {
		flags = x86.FlagCF | x86.FlagOF
	}
	e.setFlags(x86.FlagCF|x86.FlagOF, flags)
}

// doDivide executes DIV and IDIV.
func (e *Emulator) doDivide() error {
	src := &e.in.Args[0]
	d, err := e.get(src)
	if err != nil {
		return err
	}
	high, low := accumulator(src.Size)
	quotient, rest, ok := divide(e.reg(&high), e.reg(&low), d, src.Size, e.in.act == actIdiv)
	if !ok {
		return e.raise(x86.VectorDE)
	}
	e.setReg(&low, quotient)
	e.setReg(&high, rest)
	return nil
}
