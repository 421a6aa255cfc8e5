package server_test

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

func TestSecretsReachAllNodesAndNoUser(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := sharing(t, "{}", "a", "b")
		a, b := all[0].As("ann"), all[1].As("ann")
		done, err := a.Secrets().Set(t.Context(), "s3", "id:hunter2")
		require.NoError(t, err)
		require.Empty(t, done.Warnings)
		listed, err := b.Secrets().List(t.Context())
		require.NoError(t, err)
		require.Len(t, listed, 1)
		require.Equal(t, v1.Secret{Name: "s3", User: "ann", Changed: listed[0].Changed}, listed[0])

		_, err = a.Secrets().Set(t.Context(), "s3", "")
		require.ErrorContains(t, err, "expected 1 to 16384")
		for _, path := range []string{"/v1/directory/tables", "/v1/nodes/b/directory/tables"} {
			var answer json.RawMessage
			require.Error(t, a.Do(t.Context(), http.MethodPost, path, "", map[string]bool{"want-all": true}, &answer), path)
		}
		time.Sleep(time.Second)
		for _, path := range []string{"/v1/secrets", "/v1/audit", "/v1/log", "/v1/settings", "/v1/cluster/settings"} {
			require.NotContains(t, string(fetch[json.RawMessage](t, a, path)), "hunter2", path)
		}

		_, err = b.Secrets().Delete(t.Context(), "s3")
		require.NoError(t, err)
		listed, err = a.Secrets().List(t.Context())
		require.NoError(t, err)
		require.Empty(t, listed)
	})
}
