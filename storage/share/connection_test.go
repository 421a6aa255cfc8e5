package share

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/internal/wait"
)

type fakeMount struct{ lost atomic.Bool }

// slowServer is a Protocol whose mounts take a second.
type slowServer struct {
	down   atomic.Bool
	mounts atomic.Int32
}

func (s *slowServer) Mount(ctx context.Context) (*fakeMount, bool, error) {
	if !wait.Sleep(ctx, time.Second) || s.down.Load() {
		return nil, false, ErrUnreachable
	}
	s.mounts.Add(1)
	return new(fakeMount), false, nil
}

func (*slowServer) Busy(error) bool         { return false }
func (*slowServer) Works(m *fakeMount) bool { return !m.lost.Load() }
func (*slowServer) Unmount(m *fakeMount)    { m.lost.Store(true) }

// Most operations wait for their turn when the server restarts. None may fail, and all must share one new mount.
func TestManyOperationsOutlastTheRestartOfASlowServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := new(slowServer)
		c := NewConnection(server, "test", time.Minute)
		defer c.Close()
		operation := func(ctx context.Context, m *fakeMount) (again bool, err error) {
			wait.Sleep(ctx, 50*time.Millisecond)
			if m.lost.Load() {
				return true, io.ErrUnexpectedEOF
			}
			return false, nil
		}
		var operations sync.WaitGroup
		for range 2000 {
			operations.Go(func() { assert.NoError(t, c.Do(t.Context(), operation)) })
		}
		time.Sleep(2 * time.Second)
		server.down.Store(true)
		c.Current().lost.Store(true)
		time.Sleep(30 * time.Second)
		server.down.Store(false)
		operations.Wait()
		require.EqualValues(t, 2, server.mounts.Load())
	})
}
