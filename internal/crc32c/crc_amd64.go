package crc32c

import "golang.org/x/sys/cpu"

var hasInstruction = cpu.X86.HasSSE42

// three is Three. The instruction has a latency of three cycles, so three blocks take the time of one.
//
//go:noescape
func three(crcs *[3]uint32, a, b, c *[Block]byte)
