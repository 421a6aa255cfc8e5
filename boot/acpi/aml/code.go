package aml

import (
	"encoding/hex"
	"fmt"
	"strings"
)

// Opcodes of statements and expressions.
const (
	opLocal0           = 0x60
	opArg0             = 0x68
	opDerefOf          = 0x83
	opIndex            = 0x88
	opStore            = 0x70
	opAnd              = 0x7B
	opOr               = 0x7D
	opNotify           = 0x86
	opCreateDWordField = 0x8A
	opLNot             = 0x92
	opLEqual           = 0x93
	opLGreater         = 0x94
	opIf               = 0xA0
	extRegion          = 0x80 // after prefixExt
	extField           = 0x81
)

// Ref is the value of a named object; with args, the call of a method.
func Ref(path string, args ...Term) Term { return join(nameString(path), join(args...)) }

// Arg is a method's argument, 0 to 6.
func Arg(n uint8) Term { return Term{opArg0 + n} }

// Local is a method's variable, 0 to 7.
func Local(n uint8) Term { return Term{opLocal0 + n} }

// Serialized returns a method that must not be entered twice at once, as one that creates named objects.
func Serialized(path string, args uint8, body ...Term) Term {
	const serialize = 1 << 3
	return sized(Term{opMethod}, nameString(path), Term{args | serialize}, join(body...))
}

// Store assigns v to target.
func Store(v, target Term) Term { return join(Term{opStore}, v, target) }

// noTarget drops the result of an operation that could store it.
var noTarget = Term{0}

// And is a & b.
func And(a, b Term) Term { return join(Term{opAnd}, a, b, noTarget) }

// Or is a | b.
func Or(a, b Term) Term { return join(Term{opOr}, a, b, noTarget) }

// NotEqual is a != b.
func NotEqual(a, b Term) Term { return join(Term{opLNot, opLEqual}, a, b) }

// Greater is a > b.
func Greater(a, b Term) Term { return join(Term{opLGreater}, a, b) }

// If runs body if cond is not zero.
func If(cond Term, body ...Term) Term { return sized(Term{opIf}, cond, join(body...)) }

// Notify tells the system of an event of a device.
func Notify(path string, event uint64) Term {
	return join(Term{opNotify}, nameString(path), Integer(event))
}

// DWordField names four bytes of a buffer.
func DWordField(buffer Term, offset uint64, name string) Term {
	return join(Term{opCreateDWordField}, buffer, Integer(offset), nameString(name))
}

// PortRegisters declares a region of ports with a register of 32 bits for each name.
func PortRegisters(region string, port uint16, names ...string) Term {
	const systemIO, dwordAccess, writeAsZeros, width = 1, 3, 2 << 5, 32
	fields := Term{dwordAccess | writeAsZeros}
	for _, name := range names {
		fields = append(join(fields, nameString(name)), width)
	}
	return join(
		Term{prefixExt, extRegion}, nameString(region), Term{systemIO}, Integer(uint64(port)), Integer(uint64(4*len(names))),
		sized(Term{prefixExt, extField}, nameString(region), fields),
	)
}

// UUID encodes a UUID as ASL's ToUUID does: the first three fields are little-endian.
func UUID(text string) Term {
	u, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(u) != 16 {
		panic(fmt.Sprintf("aml: %q is not a UUID", text))
	}
	return Buffer(append([]byte{u[3], u[2], u[1], u[0], u[5], u[4], u[7], u[6]}, u[8:]...))
}

// Equal is true if a equals b.
func Equal(a, b Term) Term { return join(Term{opLEqual}, a, b) }

// Index is a reference to an element of a package, as the target of Store.
func Index(pkg Term, i uint64) Term { return join(Term{opIndex}, pkg, Integer(i), noTarget) }

// Element is the value of an element of a package.
func Element(pkg Term, i uint64) Term { return join(Term{opDerefOf}, Index(pkg, i)) }

// MemoryFields names consecutive fields of size bytes each, at most 4, from an address in memory.
// They are accessed byte by byte, so they need no alignment.
func MemoryFields(region string, address Term, size uint8, names ...string) Term {
	const systemMemory, byteAccess = 0, 1
	fields := Term{byteAccess}
	for _, name := range names {
		fields = append(join(fields, nameString(name)), 8*size)
	}
	return join(
		Term{prefixExt, extRegion}, nameString(region), Term{systemMemory}, address, Integer(uint64(size)*uint64(len(names))),
		sized(Term{prefixExt, extField}, nameString(region), fields),
	)
}
