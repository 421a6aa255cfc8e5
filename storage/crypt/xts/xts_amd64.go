package xts

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"sync"

	"golang.org/x/sys/cpu"
)

// schedule has each round key twice, for both halves of a YMM register.
type schedule [15][2][16]byte

// kernel processes n bytes, which are at least one sector.
type kernel func(data, tweak *schedule, dst, src *byte, n, sector int, number uint64)

//go:noescape
func encryptXMM(data, tweak *schedule, dst, src *byte, n, sector int, number uint64)

//go:noescape
func decryptXMM(data, tweak *schedule, dst, src *byte, n, sector int, number uint64)

//go:noescape
func encryptYMM(data, tweak *schedule, dst, src *byte, n, sector int, number uint64)

//go:noescape
func decryptYMM(data, tweak *schedule, dst, src *byte, n, sector int, number uint64)

// subWord applies the S-box to four bytes, without a table in memory.
func subWord(w uint32) uint32

//go:noescape
func invMixColumns(key *[16]byte)

// leaf7ECX returns ECX of CPUID leaf 7, which has the bit for VAES. Package cpu reports VAES only together with
// AVX-512.
func leaf7ECX() uint32

// engines returns the implementations that work on this processor, the fastest first. Each must agree with
// the portable one, since some emulators get the upper halves of VAES wrong.
var engines = sync.OnceValue(func() (all []func(*[KeySize]byte) engine) {
	const vaesAndVPCLMUL = 1<<9 | 1<<10
	add := func(present bool, encrypt, decrypt kernel) {
		create := func(key *[KeySize]byte) engine { return newVector(key, encrypt, decrypt) }
		if present && agrees(create) {
			all = append(all, create)
		}
	}
	avx := cpu.X86.HasAES && cpu.X86.HasPCLMULQDQ && cpu.X86.HasAVX
	add(avx && cpu.X86.HasAVX2 && leaf7ECX()&vaesAndVPCLMUL == vaesAndVPCLMUL, encryptYMM, decryptYMM)
	add(avx, encryptXMM, decryptXMM)
	return append(all, newPortable)
})

func agrees(create func(*[KeySize]byte) engine) bool {
	key := &[KeySize]byte{1}
	for _, decrypt := range []bool{false, true} {
		var got, want [2 * MinSector]byte
		create(key).crypt(got[:], got[:], 1, MinSector, decrypt)
		newPortable(key).crypt(want[:], want[:], 1, MinSector, decrypt)
		if !bytes.Equal(got[:], want[:]) {
			return false
		}
	}
	return true
}

// vector runs the assembly.
type vector struct {
	forward, inverse, tweak schedule
	encrypt, decrypt        kernel
}

func newVector(key *[KeySize]byte, encrypt, decrypt kernel) engine {
	v := &vector{forward: expand(key[:32]), tweak: expand(key[32:]), encrypt: encrypt, decrypt: decrypt}
	for round := range v.inverse { // the equivalent inverse cipher of FIPS 197
		k := v.forward[len(v.forward)-1-round][0]
		if round != 0 && round != len(v.inverse)-1 {
			invMixColumns(&k)
		}
		v.inverse[round] = [2][16]byte{k, k}
	}
	return v
}

// expand is the key expansion of FIPS 197, on little-endian words.
func expand(key []byte) (s schedule) {
	var w [4 * len(s)]uint32
	for i := range w {
		switch {
		case i < 8:
			w[i] = binary.LittleEndian.Uint32(key[4*i:])
		case i%8 == 0:
			w[i] = w[i-8] ^ bits.RotateLeft32(subWord(w[i-1]), -8) ^ 1<<(i/8-1)
		case i%8 == 4:
			w[i] = w[i-8] ^ subWord(w[i-1])
		default:
			w[i] = w[i-8] ^ w[i-1]
		}
		for half := range 2 {
			binary.LittleEndian.PutUint32(s[i/4][half][i%4*4:], w[i])
		}
	}
	return s
}

// sectorsPerCall bounds the time in assembly, where a goroutine cannot be preempted.
const sectorsPerCall = 64

func (v *vector) crypt(dst, src []byte, number uint64, sector int, decrypt bool) {
	run, keys := v.encrypt, &v.forward
	if decrypt {
		run, keys = v.decrypt, &v.inverse
	}
	for at := 0; at < len(src); at, number = at+sectorsPerCall*sector, number+sectorsPerCall {
		run(keys, &v.tweak, &dst[at], &src[at], min(len(src)-at, sectorsPerCall*sector), sector, number)
	}
}
