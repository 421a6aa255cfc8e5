package inflate

import (
	"bytes"
	"compress/flate"
	"compress/zlib"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// sample has runs, near and far repetitions, and bytes so rare that their codes are long.
func sample(r *rand.Rand, size int) []byte {
	var b []byte
	for skew := r.Float64() * 40; len(b) < size; {
		if len(b) == 0 || r.IntN(3) > 0 {
			b = append(b, byte(r.ExpFloat64()*skew))
			continue
		}
		back := 1 + r.IntN(min(len(b), 1<<r.IntN(16)))
		for range 3 + r.IntN(1<<r.IntN(10)) {
			b = append(b, b[len(b)-back])
		}
	}
	return b[:size]
}

// compress makes a zlib stream of several blocks.
func compress(r *rand.Rand, plain []byte) []byte {
	var packed bytes.Buffer
	w, _ := zlib.NewWriterLevel(&packed, []int{flate.HuffmanOnly, flate.NoCompression, 1, 6, 9}[r.IntN(5)])
	half := r.IntN(len(plain) + 1)
	_, _ = w.Write(plain[:half])
	_ = w.Flush()
	_, _ = w.Write(plain[half:])
	_ = w.Close()
	return packed.Bytes()
}

func TestRoundTrip(t *testing.T) {
	r, d := rand.New(rand.NewPCG(1, 2)), new(Decoder)
	for range tier.Pick(60, 500, 20_000) {
		plain := sample(r, r.IntN(1<<r.IntN(18)))
		packed, got := compress(r, plain), make([]byte, len(plain))
		n, ok := d.Zlib(got, packed)
		require.True(t, ok)
		require.True(t, bytes.Equal(plain, got[:n]))

		_, ok = d.Zlib(got, packed[:r.IntN(len(packed))])
		require.False(t, ok, "cut short")
		_, ok = d.Zlib(got[:max(len(got), 1)-1], packed)
		require.Equal(t, len(plain) == 0, ok, "without room")
		for _, at := range []int{0, 1, len(packed) - 1} {
			packed[at] ^= 1
			_, ok = d.Zlib(got, packed)
			require.False(t, ok, "with a wrong header or checksum")
			packed[at] ^= 1
		}
	}
}

// agree checks that the decoder and compress/flate find the same verdict, content and length for a stream.
func agree(t *testing.T, d *Decoder, packed []byte) {
	const room = 8 << 10
	input, got := bytes.NewReader(packed), make([]byte, room)
	want, err := io.ReadAll(io.LimitReader(flate.NewReader(input), room+1))
	n, used, ok := d.Deflate(got, packed)
	require.Equal(t, err == nil && len(want) <= room, ok, "%x: %v", packed, err)
	if ok {
		require.True(t, bytes.Equal(want, got[:n]), "%x", packed)
		require.Equal(t, len(packed)-input.Len(), used)
	}
}

func TestDamagedStreams(t *testing.T) {
	r, d := rand.New(rand.NewPCG(3, 4)), new(Decoder)
	for range tier.Pick(40, 400, 20_000) {
		whole := compress(r, sample(r, r.IntN(1<<r.IntN(14))))[2:]
		for range 50 {
			packed := slices.Clone(whole)
			packed[r.IntN(min(len(packed), 1<<r.IntN(12)))] ^= 1 << r.IntN(8)
			agree(t, d, packed)
		}
	}
}

func FuzzDeflate(f *testing.F) {
	r := rand.New(rand.NewPCG(5, 6))
	for range 12 {
		f.Add(compress(r, sample(r, 1<<r.IntN(12)))[2:])
	}
	f.Add([]byte{0x4b, 0x4c, 0x84, 0x01, 0x00}) // fixed codes
	f.Fuzz(func(t *testing.T, packed []byte) { agree(t, new(Decoder), packed) })
}
