package xts

import "fmt"

// KeySize is the length of a key, which is the key for the data followed by the key for the tweak.
const KeySize = 64

// MinSector is the smallest sector size. All sector sizes are multiples of it.
const MinSector = 512

// Cipher encrypts and decrypts sectors of one size. Any goroutine may use it, and it does not allocate.
type Cipher struct {
	engine
	sector int
}

// engine is one implementation. It gets whole sectors, and slices of equal length.
type engine interface {
	crypt(dst, src []byte, number uint64, sector int, decrypt bool)
}

// New returns the cipher for sectors of a size.
func New(key *[KeySize]byte, sector int) *Cipher {
	if sector <= 0 || sector%MinSector != 0 {
		panic(fmt.Sprintf("xts: sectors of %d bytes", sector))
	}
	return &Cipher{engines()[0](key), sector}
}

// Encrypt encrypts the sectors in src. number is the number of the first sector. dst must be src, or not overlap it.
func (c *Cipher) Encrypt(dst, src []byte, number uint64) { c.run(dst, src, number, false) }

// Decrypt is the inverse of Encrypt.
func (c *Cipher) Decrypt(dst, src []byte, number uint64) { c.run(dst, src, number, true) }

func (c *Cipher) run(dst, src []byte, number uint64, decrypt bool) {
	if len(dst) < len(src) || len(src)%c.sector != 0 {
		panic("xts: not whole sectors")
	}
	c.crypt(dst[:len(src)], src, number, c.sector, decrypt)
}
