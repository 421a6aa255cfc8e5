package state

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

func TestOnlyChangedUnitsAreWritten(t *testing.T) {
	var written uint64
	s, err := Create(faulty.New(make([]byte, 1<<20), faulty.Options{Fail: func(r *block.Request) error {
		if r.Op == block.Write {
			written += r.Length
		}
		return nil
	}}))
	require.NoError(t, err)
	text := bytes.Repeat([]byte("a"), 50*unit)
	for range 2 { // both slots
		require.NoError(t, s.Save(text))
	}
	written = 0
	text[20*unit] = 'b'
	require.NoError(t, s.Save(text))
	require.Equal(t, uint64(2*unit), written, "the unit and the header")
}

// The texts share most units, return to earlier contents, and shrink below the cache, which then overwrites their ends.
func TestSkippedUnitsNeverDamageAText(t *testing.T) {
	r, data, failing := rand.New(rand.NewPCG(1, 0)), make([]byte, 2*MinSize), false
	d := ram.NewBytes(data, false)
	s, err := Create(unreliable{d, func() bool { return failing && r.IntN(3) == 0 }})
	require.NoError(t, err)
	full := make([]byte, s.Capacity())
	for range 1000 {
		full[r.IntN(len(full)/unit)*unit] ^= 1
		text := slices.Clone(full[:len(full)-r.IntN(2)*r.IntN(len(full))])
		failing = r.IntN(4) == 0
		if s.Save(text) != nil {
			continue
		}
		_ = s.WriteCache(bytes.Repeat([]byte("c"), s.CacheCapacity())) // unless the text is there
		again, err := Open(d)
		require.NoError(t, err)
		require.True(t, bytes.Equal(text, again.Text()))
	}
}

// unreliable refuses some batches of requests.
type unreliable struct {
	block.Disk
	refuses func() bool
}

func (d unreliable) Submit(queue int, batch []*block.Request) {
	if d.refuses() {
		faulty.New(make([]byte, d.Info().Size), faulty.Options{Fail: func(*block.Request) error { return block.ErrMedium }}).Submit(queue, batch)
		return
	}
	d.Disk.Submit(queue, batch)
}
