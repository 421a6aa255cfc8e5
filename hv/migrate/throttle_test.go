package migrate

import (
	"context"
	"crypto/rand"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
)

// bulky is a guest whose first round has chunks of one size.
type bulky struct {
	guest
	chunks, size int
}

func (g *bulky) CopyContext(ctx context.Context, to hv.Content) (uint64, error) {
	for chunk := make([]byte, g.size); g.chunks > 0; g.chunks-- {
		_, _ = rand.Read(chunk)
		if err := to.Memory(0, chunk); err != nil {
			return 0, err
		}
	}
	return g.guest.CopyContext(ctx, to)
}

// TestLimitKeepsTheConnectionAlive: neither the wait after a large chunk nor small chunks in the buffer
// let the destination time out.
func TestLimitKeepsTheConnectionAlive(t *testing.T) {
	for _, c := range []struct{ limit, chunks, size int }{{50 << 10, 2, maxChunk}, {1000, 32, 4096}, {1, 2, 100}} {
		synctest.Test(t, func(t *testing.T) {
			a, b := net.Pipe()
			begun, served := time.Now(), make(chan error)
			go func() {
				err := (&Destination{Host: &place{vm: &copied{}}}).Serve(idle{b})
				_ = b.Close()
				served <- err
			}()
			err := Send(t.Context(), a, Hello{ID: "one"}, &bulky{chunks: c.chunks, size: c.size}, Options{Limit: uint64(c.limit)})
			_ = a.Close()
			require.NoError(t, <-served, c)
			require.NoError(t, err, c)
			require.InEpsilon(t, c.chunks*c.size/c.limit, time.Since(begun).Seconds(), 0.1, c)
		})
	}
}
