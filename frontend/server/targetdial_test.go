package server_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/control/backup/repository"
	"ringo/control/backup/target"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
)

// netstack's TCP costs more, and can withhold a window update while a guest waits for its live restore.
func TestBackupTargetsGetBulkConnections(t *testing.T) {
	s := &site{install(t).Add("a", func(c *server.Config) {
		c.DialBulk = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("dialed in bulk") }
		c.OpenTarget = func(c target.Config) (target.Store, error) {
			_, err := c.Outbound.Connect(t.Context(), "s3.example.com:443")
			return nil, err
		}
	}), t}
	key, err := repository.NewKey()
	require.NoError(t, err)
	for name, value := range map[string]string{"s3": servertest.TargetCredentials, "recovery-key": key} {
		_, err := s.As("ann").Secrets().Set(t.Context(), name, value)
		require.NoError(t, err)
	}
	err = s.do(http.MethodPut, "/v1/backup-targets/offsite", v1.BackupTarget{URL: "s3://s3.example.com/bucket", Secret: "s3"}, nil)
	require.ErrorContains(t, err, "dialed in bulk")
}
