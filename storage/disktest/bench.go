package disktest

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

// Nobody is a block.Completer that ignores completions.
type Nobody struct{}

func (Nobody) Complete(*block.Request, bool) {}

// Benchmark writes all of a disk that completes inside Submit, and reads 4 KiB
// at random places.
func Benchmark(b *testing.B, d block.Disk) {
	blocks := d.Info().Size / 4096
	r := &block.Request{Op: block.Write, Length: 4096, Pieces: [][]byte{make([]byte, 4096)}, Done: Nobody{}}
	for i := range blocks {
		require.NoError(b, block.WriteAt(d, r.Pieces[0], i*4096))
	}
	require.NoError(b, block.Sync(d))
	r.Op = block.Read
	batch := []*block.Request{r}
	random := rand.New(rand.NewPCG(1, 2))
	b.SetBytes(4096)
	b.ReportAllocs()
	for b.Loop() {
		r.Offset = random.Uint64N(blocks) * 4096
		d.Submit(0, batch)
	}
	require.NoError(b, r.Err)
}
