package server_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
)

const mib = 1 << 20

// site is a node that is served, as these tests use it.
type site struct {
	*servertest.Site
	t testing.TB
}

func newSite(t testing.TB, change ...func(*server.Config)) *site {
	t.Helper()
	return &site{servertest.New(t, change...), t}
}

// fetch reads what must be at a path.
func fetch[T any](t testing.TB, c *client.Client, path string) T {
	t.Helper()
	v, err := client.Get[T](t.Context(), c, path)
	require.NoError(t, err, path)
	return v
}

// refused checks that the node refuses something with a status.
func refused(t testing.TB, status int, err error) *v1.Error {
	t.Helper()
	var e *v1.Error
	require.ErrorAs(t, err, &e)
	require.Equal(t, status, e.Status, "%v", e)
	require.NotEmpty(t, e.Found)
	return e
}

// eventually waits for something that takes as long as the machine needs.
func eventually(t testing.TB, what string, f func() bool) {
	t.Helper()
	pause := time.Millisecond
	for end := time.Now().Add(2 * time.Minute); !f(); pause = min(2*pause, 250*time.Millisecond) {
		require.True(t, time.Now().Before(end), "never came: %s", what)
		time.Sleep(pause)
	}
}
