package ram

import "golang.org/x/sys/cpu"

// Where string moves are fast, the runtime's choice is at least as good as copyAVX2.
var useAVX2 = cpu.X86.HasAVX2 && !cpu.X86.HasERMS

// copyAVX2 needs none of the runtime's tests for size, alignment and overlap.
//
//go:noescape
func copyAVX2(to, from *[page]byte)

// copyPage copies one page to another.
func copyPage(to, from *[page]byte) {
	if useAVX2 {
		copyAVX2(to, from)
		return
	}
	copy(to[:], from[:])
}
