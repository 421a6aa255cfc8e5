package poolkey

import (
	"encoding/binary"
	"math/big"
)

// A share is a point of Shamir's scheme with a threshold of two: x in 2 bytes, then key + slope·x modulo
// 2^256+297, the first prime above all keys. The slope is derived from the key, so each node computes its
// share alone.
const shareSize = 2 + size + 1

var prime = new(big.Int).Add(new(big.Int).Lsh(big.NewInt(1), 8*size), big.NewInt(297))

// Share returns a holder's share of the key. holder must not be 0. Only shares with the same set can be combined.
func (k *Key) Share(set string, holder uint16) []byte {
	if holder == 0 {
		panic("poolkey: share 0 is the key")
	}
	y := new(big.Int).SetBytes(derive(k.secret[:], "slope "+set))
	y.Mul(y, big.NewInt(int64(holder))).Add(y, new(big.Int).SetBytes(k.secret[:])).Mod(y, prime)
	share := make([]byte, shareSize)
	binary.BigEndian.PutUint16(share, holder)
	y.FillBytes(share[2:])
	return share
}

// Combine computes a key from the shares of two holders. It fails with ErrWrong unless the key has the given ID.
func Combine(a, b []byte, id string) (*Key, error) {
	if len(a) != shareSize || len(b) != shareSize {
		return nil, ErrWrong
	}
	number := func(b []byte) *big.Int { return new(big.Int).SetBytes(b) }
	xa := number(a[:2])
	ya := number(a[2:])
	xb := number(b[:2])
	yb := number(b[2:])
	inverse := new(big.Int).ModInverse(new(big.Int).Sub(xb, xa), prime)
	if inverse == nil {
		return nil, ErrWrong
	}
	key := ya.Mul(ya, xb)
	if key.Sub(key, yb.Mul(yb, xa)).Mul(key, inverse).Mod(key, prime).BitLen() > 8*size {
		return nil, ErrWrong
	}
	return FromBytes(key.FillBytes(make([]byte, size)), id)
}
