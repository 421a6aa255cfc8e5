package main

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"runtime/debug"
	"unsafe"

	"ringo/nucleus"
)

// testText writes to the alias of the image's text and constants, which must fault once they are protected. It comes
// last, since no backend can patch its stubs afterwards.
func testText(*rand.Rand, int) error {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	code := reflect.ValueOf(testText).Pointer()
	constant := uintptr(unsafe.Pointer(unsafe.StringData("a constant")))
	rewrite := func(addr uintptr) {
		alias := nucleus.TextAlias(addr)
		p := *(**[1]byte)(unsafe.Pointer(&alias))
		store(p, *p)
	}
	rewrite(code) // leaves a writable translation in the TLB
	nucleus.ProtectText()
	if nucleus.PatchText(code, []byte{0xCC}) == nil {
		return errors.New("the text can still be patched")
	}
	return errors.Join(recovered("text", func() { rewrite(code) }), recovered("constant", func() { rewrite(constant) }))
}

// store is not inlined, so that the compiler keeps a write that changes nothing.
//
//go:noinline
func store(p *[1]byte, v [1]byte) { *p = v }
