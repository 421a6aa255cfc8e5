//go:build !amd64

package checksum

const hasCRC = false

func crc3(*[3]uint32, *[Block]byte, *[Block]byte, *[Block]byte) { panic("no instruction for CRC-32C") }
