package backup

import (
	"bytes"
	"io"
	"slices"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
)

const (
	// snappyBlock is the most data in a chunk of a Snappy stream, and in a block of a raw frame.
	snappyBlock = 64 << 10
	snappyMagic = "\xff\x06\x00\x00sNaPpY"
	// rawHeader begins a zstd frame with a window of 64 KiB.
	rawHeader = "\x28\xb5\x2f\xfd\x00\x30"
)

// packer makes zstd frames on a node, whose image has no room for a zstd encoder. It transcodes Snappy.
type packer struct {
	//lint:ignore SA1019 its replacement is the encoder
	converter            zstd.SnappyConverter
	decoder              *zstd.Decoder
	block, snappy, check []byte
	frame                bytes.Buffer
}

// pack returns a frame, which is valid until the next call. The converter does not check its output,
// so that is decoded once.
func (p *packer) pack(data []byte) []byte {
	p.snappy = append(p.snappy[:0], snappyMagic...)
	for piece := range slices.Chunk(data, snappyBlock) {
		p.block = s2.EncodeSnappy(p.block[:cap(p.block)], piece)
		n := 4 + len(p.block) // with a CRC, which the converter ignores
		p.snappy = append(append(p.snappy, 0, byte(n), byte(n>>8), byte(n>>16), 0, 0, 0, 0), p.block...)
	}
	p.frame.Reset()
	if _, err := p.converter.Convert(bytes.NewReader(p.snappy), &p.frame); (err == nil || err == io.EOF) && p.frame.Len() < len(data) {
		if p.check, err = p.decoder.DecodeAll(p.frame.Bytes(), p.check[:0]); err == nil && bytes.Equal(p.check, data) {
			return p.frame.Bytes()
		}
	}
	return p.raw(data)
}

// raw makes a frame without compression.
func (p *packer) raw(data []byte) []byte {
	p.frame.Reset()
	p.frame.WriteString(rawHeader)
	for piece := range slices.Chunk(data, snappyBlock) {
		header := len(piece) << 3
		p.frame.Write([]byte{byte(header), byte(header >> 8), byte(header >> 16)})
		p.frame.Write(piece)
	}
	p.frame.Write([]byte{1, 0, 0}) // an empty last block
	return p.frame.Bytes()
}
