package ft

import "golang.org/x/sys/cpu"

var hasAVX2 = cpu.X86.HasAVX2

//go:noescape
func compareAVX2(a, b *page) uint64
