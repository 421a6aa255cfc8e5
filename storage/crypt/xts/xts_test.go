package xts

import (
	"crypto/aes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	reference "golang.org/x/crypto/xts"
)

func eachEngine(t *testing.T, f func(t *testing.T, create func(key *[KeySize]byte, sector int) *Cipher)) {
	for i, create := range engines() {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			f(t, func(key *[KeySize]byte, sector int) *Cipher { return &Cipher{create(key), sector} })
		})
	}
}

// Vectors 10 to 14 of IEEE 1619, annex B: the start of each ciphertext, and the hash of all of it as
// OpenSSL computes it.
func TestIEEE1619(t *testing.T) {
	key, err := hex.DecodeString("2718281828459045235360287471352662497757247093699959574966967627" + "3141592653589793238462643383279502884197169399375105820974944592")
	require.NoError(t, err)
	plain := make([]byte, 512)
	for i := range plain {
		plain[i] = byte(i)
	}
	eachEngine(t, func(t *testing.T, create func(*[KeySize]byte, int) *Cipher) {
		c := create((*[KeySize]byte)(key), len(plain))
		for _, v := range []struct {
			number     uint64
			start, sum string
		}{
			{0xff, "1c3b3a102f770386e4836c99e370cf9b", "e97e974fa393af794f7a4684395814cf820de60a01eaec677d87b452e316b364"},
			{0xffff, "77a31251618a15e6b92d1d66dffe7b50", "def4fad29e95dfe1a24b1ad4620f86d7be094cced5b19e0b121aa82d9e6baf98"},
			{0xffffff, "e387aaa58ba483afa7e8eb469778317e", "8bf44861a081dd660d91ce615b5cdfb4d5df9d72c3025c12e67cc0ae097fa5d5"},
			{0xffffffff, "bf53d2dade78e822a4d949a9bc6766b0", "c706140a11affda7402234f5e6331eacbfeb687d8e80d83962691823bb3636f0"},
			{0xffffffffff, "64497e5a831e4a932c09be3e5393376d", "afba71abc4e95b186d89a63a5437c1bafcfd1a18ca273970c534aba4f8d05282"},
		} {
			got := make([]byte, len(plain))
			c.Encrypt(got, plain, v.number)
			require.Equal(t, v.start, fmt.Sprintf("%x", got[:16]))
			require.Equal(t, v.sum, fmt.Sprintf("%x", sha256.Sum256(got)))
			c.Decrypt(got, got, v.number)
			require.Equal(t, plain, got)
		}
	})
}

func TestAgreesWithXCrypto(t *testing.T) {
	eachEngine(t, func(t *testing.T, create func(*[KeySize]byte, int) *Cipher) {
		random := rand.NewChaCha8([32]byte{})
		for _, sector := range []int{512, 4096} {
			for _, sectors := range []int{0, 1, 2, 63, 64, 65, 130} {
				var key [KeySize]byte
				_, _ = random.Read(key[:])
				other, err := reference.NewCipher(aes.NewCipher, key[:])
				require.NoError(t, err)
				size, first := sectors*sector, random.Uint64()>>1|0xfffffff0 // the number carries beyond 32 bits
				plain, want, got := make([]byte, size+1)[1:], make([]byte, size), make([]byte, size+4)[3:]
				_, _ = random.Read(plain)
				for i := range sectors {
					other.Encrypt(want[i*sector:][:sector], plain[i*sector:][:sector], first+uint64(i))
				}
				c := create(&key, sector)
				c.Encrypt(got, plain, first)
				require.Equal(t, append(want, 0), got)
				c.Decrypt(want, want, first)
				require.Equal(t, plain, want)
			}
		}
	})
}

func TestPartialSectorsAreRefused(t *testing.T) {
	c := New(&[KeySize]byte{}, 512)
	require.Panics(t, func() { c.Encrypt(make([]byte, 512), make([]byte, 496), 0) })
	require.Panics(t, func() { c.Decrypt(make([]byte, 512), make([]byte, 1024), 0) })
	require.Panics(t, func() { New(&[KeySize]byte{}, 520) })
}

func BenchmarkEncrypt(b *testing.B) {
	for i, create := range engines() {
		for _, sector := range []int{512, 4096} {
			b.Run(fmt.Sprintf("engine=%d/sector=%d", i, sector), func(b *testing.B) {
				c, data := &Cipher{create(&[KeySize]byte{}), sector}, make([]byte, 64<<10)
				b.SetBytes(int64(len(data)))
				b.ReportAllocs()
				for b.Loop() {
					c.Encrypt(data, data, 0)
				}
			})
		}
	}
}
