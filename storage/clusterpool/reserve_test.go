package clusterpool_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/pool"
)

// watchedData yields data without end, and calls itself before each piece.
type watchedData func()

func (w watchedData) Read(p []byte) (int, error) {
	w()
	return copy(p, bytes.Repeat([]byte{1}, len(p))), nil
}

func TestImportsLeaveRoomForGuests(t *testing.T) {
	inBed(t, pooltest.Standard, 2, bothArrays, func(b *bed) {
		p := b.pool("a")
		all, before := p.Space()
		least := before
		err := p.Import("v", 2*all, pool.Foreign{Reader: watchedData(func() {
			_, free := p.Space()
			least = min(least, free)
		})})
		require.ErrorIs(b, err, pool.ErrReserve)
		require.InDelta(b, pool.ImportReserve(all), least, float64(pool.ImportReserve(all))*0.6)
		time.Sleep(time.Minute)
		_, free := p.Space()
		require.Equal(b, before, free)
	})
}
