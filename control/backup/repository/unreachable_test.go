package repository

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/target"
)

func TestErrorNamesAnUnreachableServerOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := target.Config{URL: "sftp://backup@nas.invalid/backups", Secret: "password"}
		config.Outbound.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
		store, err := target.Open(config)
		require.NoError(t, err)
		defer store.Close()
		key, err := NewKey()
		require.NoError(t, err)

		_, err = Open(t.Context(), store, key)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
		require.Equal(t, 1, strings.Count(err.Error(), config.URL), err.Error())
	})
}
