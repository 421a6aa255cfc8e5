package checksum

import "golang.org/x/sys/cpu"

var hasCRC = cpu.X86.HasSSE42

// crc3 continues the CRC-32C of three blocks. The instruction has a latency of three cycles, so they take the time of one.
//
//go:noescape
func crc3(crcs *[3]uint32, a, b, c *[Block]byte)
