//go:build !amd64

package crc32c

const hasInstruction = false

func three(*[3]uint32, *[Block]byte, *[Block]byte, *[Block]byte) { panic("no instruction for CRC-32C") }
