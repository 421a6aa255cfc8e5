package peer

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGrowEndsWhenAnEarlierGuestFails(t *testing.T) {
	var started atomic.Int32
	var servers []string
	for i := range 4 {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if i > 0 || started.Load() < 3 {
				_, _ = w.Write([]byte("1"))
			}
		}))
		defer s.Close()
		servers = append(servers, s.Listener.Addr().String())
	}
	c := Grow(t.Context(), servers, func(int) error {
		started.Add(1)
		return nil
	}, func(Crowd) {})
	require.Equal(t, 2, c.Answered)
	require.Contains(t, c.Limit, "guest 0 does not answer")

	c = Grow(t.Context(), servers, func(int) error { return errors.New("refused") }, func(Crowd) {})
	require.Equal(t, Crowd{Limit: "refused"}, c)
}
