package unlock_test

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/wait"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/unlock"
	"ringo/testkit/tangtest"
)

// tangPath is the network between a node and a Tang server.
type tangPath struct {
	server   *tangtest.Server
	delay    atomic.Int64
	down     atomic.Bool
	requests atomic.Int32
}

func (p *tangPath) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	if !wait.Sleep(ctx, time.Duration(p.delay.Load())) || p.down.Load() {
		return nil, syscall.ECONNREFUSED
	}
	p.requests.Add(1)
	near, far := net.Pipe()
	go p.server.ServeConn(far)
	return near, nil
}

// withTang runs a test on a fake clock, with a pool whose only method is a Tang server.
func withTang(t *testing.T, test func(*testing.T, *tangPath, *unlock.Keyring, *catalog.Pool)) {
	g, path := readGolden(t), &tangPath{server: tangtest.New(t, "../../../build")}
	path.server.AddHidden(g.TangKey)
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * time.Hour) }) // the dials end
		client := &http.Client{Transport: &http.Transport{DialContext: path.dial}}
		r, p := g.keyring(t, catalog.Tang, unlock.Sources{Client: func(*url.URL) *http.Client { return client }})
		test(t, path, r, p)
	})
}

func TestASlowServerUnlocks(t *testing.T) {
	withTang(t, func(t *testing.T, path *tangPath, r *unlock.Keyring, p *catalog.Pool) {
		path.delay.Store(int64(25 * time.Second))
		awaitKey(t, r, p)
		time.Sleep(30 * time.Second)
		require.NotNil(t, r.Key(p.KeyID()))
	})
}

func TestASilentServerDelaysNoLaterRound(t *testing.T) {
	withTang(t, func(t *testing.T, path *tangPath, r *unlock.Keyring, p *catalog.Pool) {
		path.delay.Store(int64(time.Hour))
		began := time.Now()
		require.Nil(t, awaitKey(t, r, p))
		path.delay.Store(0)
		time.Sleep(15*time.Second - time.Since(began))
		require.NotNil(t, r.Key(p.KeyID()))
	})
}

func TestBindingsAreCheckedDaily(t *testing.T) {
	withTang(t, func(t *testing.T, path *tangPath, r *unlock.Keyring, p *catalog.Pool) {
		m := &p.Encryption.Methods[0]
		k, err := unlock.Open(p, recoveryKey)
		require.NoError(t, err)
		*m, err = r.Prepare(t.Context(), k, unlock.Method{Kind: catalog.Tang, URL: m.URL, Thumbprint: path.server.Thumbprint})
		require.NoError(t, err)
		require.NotNil(t, awaitKey(t, r, p))
		after := func(d time.Duration) error {
			time.Sleep(d)
			return r.BindingError(m.ID)
		}

		path.requests.Store(0)
		path.down.Store(true)
		require.NoError(t, after(10*time.Minute+30*time.Second))
		path.down.Store(false)
		require.NoError(t, after(time.Minute), "a short outage")
		require.NoError(t, after(47*time.Hour))
		require.EqualValues(t, 2*2, path.requests.Load(), "two checks, each with a recovery and an advertisement")

		path.down.Store(true)
		require.ErrorIs(t, after(25*time.Hour), syscall.ECONNREFUSED)
		path.down.Store(false)
		require.NoError(t, after(11*time.Minute))

		path.server.Rotate()
		require.ErrorIs(t, after(24*time.Hour+20*time.Minute), unlock.ErrRotated)
		path.server.DeleteHidden()
		require.ErrorContains(t, after(11*time.Minute), "no longer has the key")
	})
}
