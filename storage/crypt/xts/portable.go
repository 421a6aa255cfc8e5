package xts

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"sync"
)

// portable works on any processor.
type portable struct{ data, tweak cipher.Block }

// blocks is a pool of buffers for the intermediate values. A local array would escape to the heap, and dst cannot serve
// because a guest can read it.
var blocks = sync.Pool{New: func() any { return new([aes.BlockSize]byte) }}

func newPortable(key *[KeySize]byte) engine {
	data, _ := aes.NewCipher(key[:32]) // the length is valid
	tweak, _ := aes.NewCipher(key[32:])
	return &portable{data, tweak}
}

func (p *portable) crypt(dst, src []byte, number uint64, sector int, decrypt bool) {
	le, apply := binary.LittleEndian, p.data.Encrypt
	if decrypt {
		apply = p.data.Decrypt
	}
	scratch := blocks.Get().(*[aes.BlockSize]byte)
	defer blocks.Put(scratch)
	b := scratch[:]
	var low, high uint64 // the tweak
	for at := 0; at < len(src); at += aes.BlockSize {
		x, y := le.Uint64(src[at:]), le.Uint64(src[at+8:])
		if at%sector == 0 {
			le.PutUint64(b, number)
			le.PutUint64(b[8:], 0)
			p.tweak.Encrypt(b, b)
			low, high, number = le.Uint64(b), le.Uint64(b[8:]), number+1
		}
		le.PutUint64(b, x^low)
		le.PutUint64(b[8:], y^high)
		apply(b, b)
		le.PutUint64(dst[at:], le.Uint64(b)^low)
		le.PutUint64(dst[at+8:], le.Uint64(b[8:])^high)
		low, high = low<<1^0x87&-(high>>63), high<<1|low>>63
	}
}
