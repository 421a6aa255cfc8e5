package disktest

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

// Stress runs several users at once, each on its own interleaved sectors, and checks that each
// reads back its writes.
func Stress(t *testing.T, d block.Disk, rounds int) {
	t.Helper()
	const users = 4
	unit := uint64(d.Info().Sector)
	blocks := d.Info().Size / unit
	var wait sync.WaitGroup
	for user := range uint64(users) {
		wait.Go(func() {
			random := rand.New(rand.NewPCG(1, user))
			wrote := map[uint64]byte{}
			buf := make([]byte, unit)
			for range rounds {
				at := random.Uint64N(blocks/users)*users + user
				if err := visit(d, random, wrote, buf, at); err != nil {
					t.Errorf("user %d, sector %d: %v", user, at, err)
					return
				}
			}
		})
	}
	wait.Wait()
	require.NoError(t, block.Sync(d))
}

// visit writes, reads, clears or discards one sector.
func visit(d block.Disk, random *rand.Rand, wrote map[uint64]byte, buf []byte, at uint64) error {
	unit := uint64(len(buf))
	known, ok := wrote[at]
	switch n := random.IntN(16); {
	case n == 0 && d.Info().Discard:
		delete(wrote, at)
		return block.Do(d, &block.Request{Op: block.Discard, Offset: at * unit, Length: unit})
	case n == 1 && d.Info().Zeroes:
		wrote[at] = 0
		return block.Do(d, &block.Request{Op: block.WriteZeroes, Offset: at * unit, Length: unit, Unmap: true})
	case n == 2:
		return block.Sync(d)
	case n < 8:
		wrote[at] = byte(random.Uint32())
		for i := range buf {
			buf[i] = wrote[at]
		}
		return block.WriteAt(d, buf, at*unit)
	}
	if err := block.ReadAt(d, buf, at*unit); err != nil || !ok {
		return err
	}
	if !bytes.Equal(buf, bytes.Repeat([]byte{known}, len(buf))) {
		return errWrong
	}
	return nil
}

var errWrong = errors.New("it reads as something that was not written there")
