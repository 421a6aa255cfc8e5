package nbdbridge

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/ctl/nbd"
)

func TestCacheAsksOncePerPageUntilAWrite(t *testing.T) {
	var asked []uint64
	c := &extentCache{size: 100, fetch: func(_ context.Context, from uint64) (v1.Extents, error) {
		asked = append(asked, from)
		if from < 50 {
			return v1.Extents{Extents: []v1.Extent{{Offset: 10, Length: 10}, {Offset: 40, Length: 10}}, End: 50}, nil
		}
		return v1.Extents{End: 100}, nil
	}}
	for _, want := range []struct {
		at, length uint64
		inside     bool
	}{{0, 10, false}, {15, 5, true}, {20, 20, false}, {49, 1, true}, {50, 50, false}, {10, 10, true}} {
		inside, length, err := c.run(t.Context(), want.at)
		require.NoError(t, err)
		require.Equal(t, want.inside, inside, want.at)
		require.Equal(t, want.length, length, want.at)
	}
	require.Equal(t, []uint64{0, 50}, asked)
	c.writes.Add(1)
	_, _, _ = c.run(t.Context(), 60)
	require.Equal(t, []uint64{0, 50, 60}, asked)
}

func TestCacheRefusesWrongLists(t *testing.T) {
	for _, list := range []v1.Extents{
		{End: 10},
		{End: 101},
		{End: 50, Extents: []v1.Extent{{Offset: 5, Length: 10}}},
		{End: 50, Extents: []v1.Extent{{Offset: 20, Length: 0}}},
		{End: 50, Extents: []v1.Extent{{Offset: 20, Length: 1<<64 - 10}}},
		{End: 50, Extents: []v1.Extent{{Offset: 30, Length: 5}, {Offset: 20, Length: 5}}},
	} {
		c := &extentCache{size: 100, fetch: func(context.Context, uint64) (v1.Extents, error) { return list, nil }}
		_, _, err := c.run(t.Context(), 10)
		require.ErrorContains(t, err, "is wrong", list)
	}
}

func TestCheckpointText(t *testing.T) {
	const text = "backup+c.abc@2026-03-01T02:00:00.5Z@0,2"
	c, err := ParseCheckpoint(text)
	require.NoError(t, err)
	require.Equal(t, text, c.String())
	for _, wrong := range []string{"null", "monday@now@0", "backup+c.abc@now", "backup+c.abc@@0", "backup+c.abc@now@", "backup+c.abc@now@-1"} {
		_, err := ParseCheckpoint(wrong)
		require.Error(t, err, wrong)
	}
	require.Empty(t, c.whyFull(v1.ExportDisk{Number: 2, Extent: 4096, Was: new(2)}))
	require.Equal(t, "it was disk 2 at the checkpoint", c.whyFull(v1.ExportDisk{Number: 0, Extent: 4096, Was: new(2)}))
	require.Equal(t, "it was not served at the checkpoint", c.whyFull(v1.ExportDisk{Number: 1, Extent: 4096, Was: new(1)}))
	require.Equal(t, "its changes are not known", c.whyFull(v1.ExportDisk{Number: 0, Extent: 4096}))
}

func TestKeepAliveOutlastsAnOutageButNotTheExport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gone := &v1.Error{Status: http.StatusNotFound}
		answers := []error{nil, errors.New("no route to host"), &v1.Error{Status: http.StatusServiceUnavailable}, gone}
		last := time.Now()
		err := keepAlive(t.Context(), func(context.Context) (err error) {
			require.Less(t, time.Since(last), time.Minute)
			last = time.Now()
			err, answers = answers[0], answers[1:]
			return err
		})
		require.Same(t, gone, err)
	})
}

// idleListener has no clients.
type idleListener struct {
	net.Listener
	closed context.Context
	close  context.CancelFunc
}

func (l idleListener) Accept() (net.Conn, error) {
	<-l.closed.Done()
	return nil, net.ErrClosed
}

func (l idleListener) Close() error {
	l.close()
	return nil
}

func TestASessionEndsWithItsExport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l idleListener
		l.closed, l.close = context.WithCancel(t.Context())
		e := &endpoint{Session: &Session{Note: t.Logf, Print: func(any) error { return nil }}, listener: l}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		gone := &v1.Error{Status: http.StatusNotFound}
		require.ErrorIs(t, e.serve(ctx, []*nbd.Export{{}}, nil, func(context.Context) error { return gone }), gone)
	})
}

func TestSocketIsPrivateAndReplacesOnlyADeadOne(t *testing.T) {
	t.Chdir(t.TempDir())
	l, err := listen(t.Context(), "s")
	require.NoError(t, err)
	info, err := os.Stat("s")
	require.NoError(t, err)
	require.EqualValues(t, 0o600, info.Mode().Perm())
	_, err = listen(t.Context(), "s")
	require.EqualError(t, err, "another program listens on s")

	l.(*net.UnixListener).SetUnlinkOnClose(false) // as if it were killed
	require.NoError(t, l.Close())
	l, err = listen(t.Context(), "s")
	require.NoError(t, err)
	require.NoError(t, l.Close())

	require.NoError(t, os.WriteFile("s", []byte("mine"), 0o600))
	_, err = listen(t.Context(), "s")
	require.ErrorContains(t, err, "which is no socket")
}

func TestKeyFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "chain.key")
	key, made, err := LoadKey(name)
	require.NoError(t, err)
	require.True(t, made)
	again, made, err := LoadKey(name)
	require.NoError(t, err)
	require.False(t, made)
	require.Equal(t, key, again)
	require.NoError(t, os.WriteFile(name, nil, 0o600))
	_, _, err = LoadKey(name)
	require.ErrorContains(t, err, "has no key")
}
