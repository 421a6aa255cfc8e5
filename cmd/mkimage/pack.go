package main

import (
	"bytes"
	"fmt"
	"os/exec"

	"github.com/pierrec/lz4/v4"

	"ringo/boot/entry"
)

// lz4SearchDepth is how many earlier positions are tried for each match. The library's named levels
// begin at 512, which takes seconds for an image.
const lz4SearchDepth = 8

// packLZ4 compresses the payload, if there is room to decompress it at boot.
func packLZ4(p *entry.Payload) error {
	compressor := lz4.CompressorHC{Level: lz4SearchDepth}
	block := make([]byte, lz4.CompressBlockBound(len(p.Data)))
	n, err := compressor.CompressBlock(p.Data, block)
	if err != nil {
		return fmt.Errorf("LZ4: %w", err)
	}
	if block = dropShortMatches(block[:n], p.Data); p.Packs(len(block)) {
		p.Packed = block
	}
	return nil
}

// packLZMA compresses the payload with xz. The result depends on the data and on xz's version alone.
func packLZMA(p *entry.Payload) error {
	data := p.Filtered()
	options := fmt.Sprintf("--lzma1=preset=6,dict=%d,lc=%d,lp=0,pb=0", max(len(data), 4096), entry.LZMAContextBits)
	xz := exec.Command("xz", "--format=raw", options)
	var problem bytes.Buffer
	xz.Stdin, xz.Stderr = bytes.NewReader(data), &problem
	xz.Env = []string{} // no XZ_OPT or XZ_DEFAULTS
	stream, err := xz.Output()
	if err != nil {
		return fmt.Errorf("xz (Debian package xz-utils): %w %s", err, bytes.TrimSpace(problem.Bytes()))
	}
	p.SetLZMA(stream)
	return nil
}
