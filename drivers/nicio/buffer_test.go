package nicio

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
)

// TestFramesKeepTheirRoom: no frame is written over before it is released, also where the
// counters wrap, and an empty buffer takes any frame.
func TestFramesKeepTheirRoom(t *testing.T) {
	const start = math.MaxUint32 - 1<<20 + 1
	b := SendBuffer{Bytes: make([]byte, 256<<10), head: start, tail: start}
	type claim struct {
		room []byte
		mark uint32
		fill byte
	}
	var claims []claim
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 3000 {
		data := bytes.Repeat([]byte{byte(i)}, 60+r.IntN(1<<r.IntN(17)))
		f := ether.Frame{Pieces: [][]byte{data[:14], data[14:]}, Len: len(data), Priority: i%3 == 0}
		n := WireLen(&f)
		for !b.Ready(n) && !b.Prepare(n, f.Priority) {
			require.NotEmpty(t, claims)
			c := claims[0]
			require.Equal(t, len(c.room), bytes.Count(c.room, []byte{c.fill}))
			b.Release(c.mark)
			claims = claims[1:]
		}
		room := b.Bytes[b.Take(n):][:n]
		require.LessOrEqual(t, b.head-b.tail, Usable(256<<10, f.Priority))
		Fill(room, &f)
		claims = append(claims, claim{room, b.Mark(), byte(i)})
	}
}
