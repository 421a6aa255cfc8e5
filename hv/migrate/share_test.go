package migrate

import (
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// timeToSend migrates 10 MiB, and returns the seconds that it takes.
func timeToSend(t *testing.T, h Hello, o Options) float64 {
	a, b := net.Pipe()
	begun, served := time.Now(), make(chan error)
	go func() {
		err := (&Destination{Host: &place{vm: &copied{}}}).Serve(idle{b})
		_ = b.Close()
		served <- err
	}()
	err := Send(t.Context(), a, h, &bulky{chunks: 160, size: 64 << 10}, o)
	_ = a.Close()
	require.NoError(t, <-served)
	require.NoError(t, err)
	return time.Since(begun).Seconds()
}

func TestTheShareOfAMigration(t *testing.T) {
	for name, c := range map[string]struct {
		stopped             bool
		limit, first, later uint64 // in MiB a second; the share changes after 2 s
		seconds             float64
	}{
		"it falls":           {first: 4, later: 1, seconds: 4},
		"it ends":            {first: 1, seconds: 2},
		"the limit is lower": {limit: 1, first: 4, later: 4, seconds: 10},
		"a stopped VM":       {stopped: true, first: 2, later: 2, seconds: 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			var share atomic.Uint64
			share.Store(c.first << 20)
			time.AfterFunc(2*time.Second, func() { share.Store(c.later << 20) })
			took := timeToSend(t, Hello{ID: "one", Stopped: c.stopped}, Options{Limit: c.limit << 20, Share: share.Load})
			require.InEpsilon(t, c.seconds, took, 0.05, name)
		})
	}
}
