package try

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// The guest answers twice on each node. An emulator accepts connections also while it lacks the guest.
func TestTheCounterFollowsTheGuest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int32
		c := counter{nodes: []string{"a", "b"}, dial: func(_ context.Context, node int) (net.Conn, error) {
			here, guest := net.Pipe()
			go func() {
				for int(n.Load())/2 == node {
					fmt.Fprintln(guest, n.Load())
					_, _ = guest.Read(make([]byte, 1))
					n.Add(1)
				}
			}()
			return here, nil
		}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		w := httptest.NewRecorder()
		c.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/events", nil))
		require.Equal(t, "data: 0 a\n\ndata: 1 a\n\ndata: 2 b\n\ndata: 3 b\n\n", w.Body.String())
	})
}
