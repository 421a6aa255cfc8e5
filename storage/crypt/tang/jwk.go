package tang

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"math/big"
	"strings"
)

const coordinateSize = 66

var b64 = base64.RawURLEncoding

// jwk is a public key on an elliptic curve (RFC 7518, section 6.2).
type jwk struct {
	Algorithm  string   `json:"alg,omitempty"`
	Curve      string   `json:"crv"`
	Operations []string `json:"key_ops,omitempty"`
	Type       string   `json:"kty"`
	X          string   `json:"x"`
	Y          string   `json:"y"`
}

// digest hashes the members of a key that a thumbprint covers (RFC 7638).
func (k *jwk) digest(h hash.Hash) []byte {
	_, _ = fmt.Fprintf(h, `{"crv":%q,"kty":%q,"x":%q,"y":%q}`, k.Curve, k.Type, k.X, k.Y)
	return h.Sum(nil)
}

// thumbprint computes the key's thumbprint with SHA-256.
func (k *jwk) thumbprint() string { return b64.EncodeToString(k.digest(sha256.New())) }

// thumbprintHashes has the hashes of jose by their size. Older releases of Tang show SHA-1. Its collisions do no harm
// here, since a false server would need a second key for a given digest.
var thumbprintHashes = map[int]func() hash.Hash{
	sha1.Size: sha1.New, sha256.Size224: sha256.New224, sha256.Size: sha256.New, sha512.Size384: sha512.New384, sha512.Size: sha512.New,
}

// parseThumbprint returns a thumbprint's digest and its hash, which is nil if the text is no thumbprint.
func parseThumbprint(text string) ([]byte, func() hash.Hash) {
	digest, err := b64.DecodeString(strings.TrimRight(text, "="))
	if err != nil {
		return nil, nil
	}
	return digest, thumbprintHashes[len(digest)]
}

func (k *jwk) hasThumbprint(text string) bool {
	digest, newHash := parseThumbprint(text)
	return newHash != nil && bytes.Equal(digest, k.digest(newHash()))
}

func (k *jwk) point() (point, error) {
	x, errX := b64.DecodeString(k.X)
	y, errY := b64.DecodeString(k.Y)
	if k.Type != "EC" || k.Curve != "P-521" || errX != nil || errY != nil || len(x) != coordinateSize || len(y) != coordinateSize {
		return point{}, errors.New("its key is not one of the curve P-521")
	}
	return parsePoint(append(append([]byte{4}, x...), y...))
}

// verifies checks a signature of the algorithm ES512.
func (k *jwk) verifies(text, signature string) bool {
	p, err := k.point()
	raw, _ := b64.DecodeString(signature)
	if err != nil || len(raw) != 2*coordinateSize {
		return false
	}
	key, err := ecdsa.ParseUncompressedPublicKey(elliptic.P521(), p.bytes())
	sum := sha512.Sum512([]byte(text))
	return err == nil && ecdsa.Verify(key, sum[:], new(big.Int).SetBytes(raw[:coordinateSize]), new(big.Int).SetBytes(raw[coordinateSize:]))
}

// point is a point on P-521. The standard library can add points only by the deprecated methods of crypto/elliptic.
type point struct{ x, y *big.Int }

// arithmetic is the part of elliptic.Curve that the exchange needs.
type arithmetic interface {
	Add(x1, y1, x2, y2 *big.Int) (x, y *big.Int)
	ScalarMult(x1, y1 *big.Int, k []byte) (x, y *big.Int)
}

func curve() arithmetic { return elliptic.P521() }

// parsePoint reads the uncompressed form of SEC 1.
func parsePoint(b []byte) (point, error) {
	if _, err := ecdsa.ParseUncompressedPublicKey(elliptic.P521(), b); err != nil {
		return point{}, errors.New("its key is no point of the curve P-521")
	}
	return point{new(big.Int).SetBytes(b[1 : 1+coordinateSize]), new(big.Int).SetBytes(b[1+coordinateSize:])}, nil
}

// newPair returns a random scalar and its point.
func newPair() (scalar []byte, p point) {
	key, _ := ecdsa.GenerateKey(elliptic.P521(), rand.Reader) // none of these fails for a key of the curve
	scalar, _ = key.Bytes()
	public, _ := key.PublicKey.Bytes()
	p, _ = parsePoint(public)
	return scalar, p
}

func (p point) bytes() []byte {
	b := make([]byte, 1+2*coordinateSize)
	b[0] = 4
	p.x.FillBytes(b[1 : 1+coordinateSize])
	p.y.FillBytes(b[1+coordinateSize:])
	return b
}

func (p point) jwk() *jwk {
	b := p.bytes()[1:]
	return &jwk{Algorithm: "ECMR", Curve: "P-521", Type: "EC", X: b64.EncodeToString(b[:coordinateSize]), Y: b64.EncodeToString(b[coordinateSize:])}
}

func (p point) plus(o point) point {
	x, y := curve().Add(p.x, p.y, o.x, o.y)
	return point{x, y}
}

func (p point) minus(o point) point {
	return p.plus(point{o.x, new(big.Int).Sub(elliptic.P521().Params().P, o.y)})
}

func (p point) times(scalar []byte) point {
	x, y := curve().ScalarMult(p.x, p.y, scalar)
	return point{x, y}
}
