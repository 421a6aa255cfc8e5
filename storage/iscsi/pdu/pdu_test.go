package pdu

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRoundTrip(t *testing.T) {
	for _, d := range []Digests{{}, {Header: true}, {Data: true}, {true, true}} {
		for _, n := range []int{0, 1, 4, 5000} {
			data := bytes.Repeat([]byte{7}, n)
			out := d.Append(nil, &Header{0: byte(Response), 20: 9}, data)
			r := Reader{From: bytes.NewReader(append(out, out...)), Digests: d, Max: 5000}
			for range 2 {
				var h Header
				got, err := r.Read(&h)
				require.NoError(t, err)
				require.True(t, bytes.Equal(data, got))
				require.Equal(t, Response, h.Op())
			}
			for i := range out {
				bad := bytes.Clone(out)
				bad[i] ^= 1
				r := Reader{From: bytes.NewReader(bad), Digests: d, Max: 5000}
				_, err := r.Read(new(Header))
				if d.Header && (d.Data || i < HeaderSize) {
					require.Error(t, err, "bit 0 of byte %d", i)
				}
			}
		}
	}
}

// TestKnownDigest has the example of RFC 3720, appendix B.4: 32 bytes of zeroes.
func TestKnownDigest(t *testing.T) {
	out := Digests{Data: true}.Append(nil, new(Header), make([]byte, 32))
	require.Equal(t, []byte{0xaa, 0x36, 0x91, 0x8a}, out[len(out)-4:])
}

func TestBinary(t *testing.T) {
	for _, s := range []string{"0x010aff", "0X10AFF", "0bAQr/"} {
		b, err := ParseBinary(s)
		require.NoError(t, err)
		require.Equal(t, []byte{1, 10, 255}, b)
	}
	for _, s := range []string{"", "0", "12", "0xg0", "0b!"} {
		_, err := ParseBinary(s)
		require.Error(t, err)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(Digests{}.Append(nil, &Header{}, []byte("A=b\x00")))
	f.Fuzz(func(t *testing.T, input []byte) {
		r := Reader{From: bytes.NewReader(input), Max: 1 << 20}
		for h := new(Header); ; {
			data, err := r.Read(h)
			if err != nil {
				return
			}
			if keys, err := ParseKeys(data); err == nil {
				again, err := ParseKeys(keys.Append(nil))
				require.NoError(t, err)
				require.Equal(t, keys, again)
			}
		}
	})
}
