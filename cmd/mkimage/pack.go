package main

import "ringo/boot/entry"

// pack compresses the payload, if there is room to decompress it at boot.
func pack(p *entry.Payload) {
	if block := compress(p.Data); p.Packs(len(block)) {
		p.Packed = block
	}
}
